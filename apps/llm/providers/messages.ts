/** Turns a request into the messages of a chat, with the reasoning that a provider wants back, and its cache marks. */
import { createHash } from 'node:crypto';
import type { ModelMessage } from 'ai';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import type { ModelRequest, ToolTurn } from '../agent/index.ts';
import type { ReasoningEcho } from './reasoning.ts';

export interface MessageRules {
  /** Anthropic caches only up to a mark. The other providers cache any repeated prefix by themselves. */
  readonly marksCache: boolean;
  /**
   * Claude refuses a thinking block if anything before it has changed, as when old results are shortened to fit the
   * window. `unchanged` leaves out such blocks. Its older models check nothing, and need `all`.
   */
  readonly thinking: 'all' | 'unchanged' | 'none';
}

export const cacheMark = { providerOptions: { anthropic: { cacheControl: { type: 'ephemeral' } } } } as const;

/** `digest` identifies everything that is sent. The reasoning of the answer is valid only after exactly that. */
export function listMessages(request: ModelRequest, { marksCache, thinking }: MessageRules) {
  const { system, prompt, images = [], turns = [], history = [], tools = [] } = request;
  // Writing to the cache costs extra, which pays only if more calls follow.
  const isCached = marksCache && tools.length > 0;
  // A prompt begins with its fixed rules, which the next question repeats.
  const rulesEnd = isCached ? prompt.indexOf('\n\n') : -1;
  const texts =
    rulesEnd > 0 && prompt.slice(rulesEnd).trim() !== ''
      ? [
          { type: 'text' as const, text: prompt.slice(0, rulesEnd), ...cacheMark },
          { type: 'text' as const, text: prompt.slice(rulesEnd) },
        ]
      : [{ type: 'text' as const, text: prompt }];
  const files = images.map(({ mediaType, base64 }) => ({ type: 'file' as const, mediaType, data: base64 }));
  const messages: ModelMessage[] = [
    ...history.map(({ role, text }) => ({ role, content: text })),
    { role: 'user', content: files.length + texts.length === 1 ? prompt : [...files, ...texts] },
  ];
  const sent = createHash('sha256').update(JSON.stringify([system, tools, messages]));
  const readDigest = () => sent.copy().digest('base64url').slice(0, 22);
  for (const turn of turns) {
    const { after, ...echo }: ReasoningEcho = JSON.parse(turn.calls[0]?.reasoning ?? '{"parts":[]}');
    const isValid = thinking === 'all' || (thinking === 'unchanged' && after === readDigest());
    const pair = describeTurn(turn, isValid || !isClaudes(echo) ? echo : { parts: [] });
    sent.update(JSON.stringify(pair));
    messages.push(...pair);
  }
  if (isCached) messages.push({ ...messages.pop()!, ...cacheMark });
  return { messages, digest: readDigest() };
}

/** OpenRouter passes Claude's blocks on, and names their format. */
function isClaudes({ parts, providerOptions }: ReasoningEcho): boolean {
  const details = [providerOptions?.openaiCompatible?.reasoning_details ?? []].flat();
  return (
    parts.some((part) => 'anthropic' in part.providerOptions) ||
    details.some((detail) => /^anthropic/.test(String(fieldsOf(detail).format)))
  );
}

function describeTurn(
  { text, calls, results, feedback }: ToolTurn,
  { parts, ...options }: ReasoningEcho,
): ModelMessage[] {
  if (calls.length === 0) {
    return [
      { role: 'assistant', content: text },
      {
        role: 'user',
        content: feedback ?? 'Your text broke off. Go on exactly where it ends, and repeat nothing.',
      },
    ];
  }
  const named = calls.map(({ id, name }) => ({ toolCallId: id, toolName: name }));
  const made = calls.map(({ input, echo }, at) => ({
    type: 'tool-call' as const,
    ...named[at]!,
    // Arguments that were no JSON would make a server refuse the whole conversation.
    input: typeof input === 'object' ? input : {},
    ...(echo === undefined ? {} : { providerOptions: JSON.parse(echo) }),
  }));
  const written = text.trim() === '' ? [] : [{ type: 'text' as const, text }];
  return [
    { role: 'assistant', content: [...parts, ...written, ...made], ...options },
    {
      role: 'tool',
      content: results.map((value, at) => ({
        type: 'tool-result',
        ...named[at]!,
        output: { type: 'text', value },
      })),
    },
  ];
}
