/**
 * A scripted model that calls the tools listed in the request, one per line, as in `call read_text_file
 * {"path":"a.md"}`.
 */
import { answerPlausibly, readQuoted, type ToolPrompt } from './plausible-model.ts';

export interface ScriptedReply {
  readonly text: string;
  readonly tool?: { readonly name: string; readonly arguments: string } | undefined;
  /** Further calls in the same reply. */
  readonly moreTools?: readonly NonNullable<ScriptedReply['tool']>[];
  readonly isCutOff?: boolean;
  /** Streams the text word by word, with this pause after each. */
  readonly tokenMs?: number;
  /** The stream stays open after its text until this resolves. */
  readonly heldUntil?: Promise<void>;
}

export const callLine = (tool: string, input: object) => `call ${tool} ${JSON.stringify(input)}\n`;

/** It answers with all that it was shown but the request: what is in the answer came from a tool or from memory. */
export function obey(prompt: ToolPrompt): ScriptedReply {
  const plausible = answerPlausibly(prompt);
  if (plausible.isJson) return plausible;
  const quoted = readQuoted([prompt.text, ...prompt.results].join('\n'));
  const request = quoted.find(({ label }) => label === 'the request');
  // An agent that answers a job alone gets the user's words without a fence.
  const unquoted = prompt.text.replaceAll(/^(`{3,}) .*\n[\s\S]*?\n\1$/gm, '');
  const next = [...(request?.text ?? unquoted).matchAll(/\bcall (\w+) (\{.*)$/gm)][prompt.results.length];
  if (next !== undefined) return { text: '', tool: { name: next[1]!, arguments: next[2]! } };
  const shown = quoted.filter((block) => block !== request && !/^your recent/.test(block.label));
  return {
    text: ['Here is what I have.', ...shown.map(({ label, text }) => `${label}: ${text}`)].join('\n'),
  };
}
