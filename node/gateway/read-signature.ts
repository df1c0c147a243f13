import { readAgentMessage } from '../../protocol/decode.ts';

/** Returns the signature if the message is the reply to this signing request, and otherwise `undefined`. */
export function readSignature(text: string, request: string): string | undefined {
  if (!text.includes('"signature"')) return undefined;
  const read = readAgentMessage(text);
  const message = read.ok && read.value.kind === 'edge' ? read.value.message : undefined;
  return message?.type === 'signature' && message.request === request ? message.signature : undefined;
}
