/**
 * What a scripted model says: as a good one would, and only from what its prompt holds. It repeats the ids, words and
 * figures that it was shown, so a prompt that lacks them shows in the answer.
 *
 * It knows its role by the `instructions` of its agent:
 * - `Start from "requirements"`: its part rests on parts that say so.
 * - `Insist on "encryption"`: it asks for a change of every text without that word.
 */

import { answerFlowTask } from './flow-answers.ts';

export interface ScriptedPrompt {
  readonly system: string;
  /** All that was not said as the system, or by a tool. */
  readonly text: string;
}

/** With the tools that it may call, and what its calls gave so far. */
export interface ToolPrompt extends ScriptedPrompt {
  readonly tools: readonly string[];
  readonly results: readonly string[];
}

export interface ScriptedAnswer {
  readonly text: string;
  readonly isJson: boolean;
}

/** A text of somebody else in the prompt, with the line that introduces it. */
interface Quoted {
  readonly label: string;
  readonly text: string;
}

export function answerPlausibly(
  prompt: ScriptedPrompt,
  { isNeverContent = false }: { readonly isNeverContent?: boolean } = {},
): ScriptedAnswer {
  const quoted = readQuoted(prompt.text);
  const json = (answer: object): ScriptedAnswer => ({ text: JSON.stringify(answer), isJson: true });
  if (prompt.text.includes('{"fits"')) return json(judge(prompt, quoted));
  if (prompt.text.includes('{"reviews"')) return json(review(prompt, quoted, isNeverContent));
  if (prompt.text.includes('{"choice"')) return json(vote(prompt, quoted));
  const inFlow = answerFlowTask(
    textUnder(quoted, 'the request'),
    quotedWords(prompt.system, 'Insist on'),
    textUnder(quoted, 'given: work'),
  );
  return { text: inFlow ?? wait(prompt, quoted) ?? write(prompt, quoted), isJson: false };
}

export function readQuoted(prompt: string): readonly Quoted[] {
  return [...prompt.matchAll(/^(`{3,}) (.+?)(?:, from did:.*)?\n([\s\S]*?)\n\1$/gm)].map(
    ([, , label, text]) => ({ label: label!, text: text! }),
  );
}

/** For the option that it insists on, else for the first. */
function vote({ system }: ScriptedPrompt, quoted: readonly Quoted[]): object {
  const options = textUnder(quoted, 'its options').split('\n');
  return {
    choice: [options.find((one) => quotedWords(system, 'Insist on').includes(one)) ?? options[0]],
    why: 'It fits.',
  };
}

function judge({ system }: ScriptedPrompt, quoted: readonly Quoted[]): object {
  const can = /What you can do: (.*)/.exec(system)?.[1] ?? '';
  const request = textUnder(quoted, 'the request');
  const shared = stemsOf(can).filter((stem) => stemsOf(request).includes(stem));
  const offer = `${can}: ${request}`;
  return { fits: shared.length > 0, confidence: Math.min(1, 0.5 + shared.length / 10), offer };
}

/** Where its part is to start from others that are still to come, and it may say so. */
function wait({ system, text }: ScriptedPrompt, quoted: readonly Quoted[]): string | undefined {
  if (!text.includes('WAIT FOR')) return undefined;
  const wanted = quotedWords(system, 'Start from');
  const awaited = textUnder(quoted, 'parts of the answer')
    .split('\n')
    .filter((line) => line.endsWith('(promised by somebody else)'))
    .filter((line) => wanted.some((word) => line.toLowerCase().includes(word)))
    .map((line) => line.split(':')[0]);
  return awaited.length === 0 ? undefined : `WAIT FOR: ${awaited.join(', ')}`;
}

function review({ system }: ScriptedPrompt, quoted: readonly Quoted[], isNeverContent: boolean): object {
  const reviews = quoted
    .filter(({ label }) => label.startsWith('contribution'))
    .map(({ text }, at) => {
      const missing = quotedWords(system, 'Insist on').find((word) => !text.toLowerCase().includes(word));
      if (missing !== undefined)
        return { of: at + 1, verdict: 'change', why: `It says nothing about ${missing}.` };
      if (!isNeverContent) return { of: at + 1, verdict: 'accept', why: '' };
      return {
        of: at + 1,
        verdict: 'change',
        why: `After ${text.length} characters it is still not convincing.`,
      };
    });
  return { reviews };
}

/** A text that quotes all it was shown, and says so where it was shown nothing. */
function write({ text: prompt }: ScriptedPrompt, quoted: readonly Quoted[]): string {
  const part = /Write your part, ([\p{L}\p{N}-]+)/u.exec(prompt)?.[1];
  const lines = quoted.flatMap(({ label, text }) => {
    if (label === 'the request') return [`The request: ${text}`];
    if (label === 'your text') return [text];
    if (label.startsWith('concern')) return [`In answer to the concern "${text}": this is taken care of.`];
    if (label.startsWith('file')) return [`Of ${label}: ${text.split('\n').slice(0, 3).join(' / ')}`];
    if (label.startsWith('contribution')) return [`Building on ${label}: ${text.split('\n')[0]}`];
    return [];
  });
  const heading = part === undefined ? [] : [`Part ${part}.`];
  return [...heading, ...(lines.length === 0 ? ['I was told nothing.'] : lines)].join('\n');
}

function textUnder(quoted: readonly Quoted[], label: string): string {
  return quoted.find((one) => one.label.startsWith(label))?.text ?? '';
}

/** `Insist on "encryption"` → `encryption`. */
function quotedWords(text: string, after: string): readonly string[] {
  return [...text.matchAll(new RegExp(`${after} "([^"]+)"`, 'g'))].map((match) => match[1]!.toLowerCase());
}

/** Beginnings of the longer words: "requirements" and "requires" are near enough. */
function stemsOf(text: string): readonly string[] {
  return (text.toLowerCase().match(/\p{L}{4,}/gu) ?? []).map((word) => word.slice(0, 5));
}
