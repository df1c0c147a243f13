import { readAgentMessage } from '../../protocol/decode.ts';

/** The signature that answers this request; `undefined` for any other message. */
export function readSignature(text: string, request: string): string | undefined {
  if (!text.includes('"signature"')) return undefined;
  const read = readAgentMessage(text);
  const message = read.ok && read.value.kind === 'edge' ? read.value.message : undefined;
  return message?.type === 'signature' && message.request === request ? message.signature : undefined;
}
