/**
 * A scripted model that replies plausibly, using only its prompt. It echoes the words and numbers that it was shown, so
 * the answer reveals what a prompt lacks.
 *
 * Its role comes from its agent's `instructions`:
 * - `Insist on "encryption"`: it requests a change to every text without that word.
 */

import { answerFlowTask } from '../apps/llm/flow-answers.ts';

export interface ScriptedPrompt {
  readonly system: string;
  /** All messages except system messages and tool results. */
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

/** A quoted text in the prompt, with the line that introduces it. */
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
  if (prompt.text.includes('{"plan"')) return json({ plan: plan(quoted) });
  if (prompt.text.includes('{"verdict"')) return json(review(prompt, quoted, isNeverContent));
  if (prompt.text.includes('{"choice"')) return json(vote(prompt, quoted));
  const inFlow = answerFlowTask(
    textUnder(quoted, 'the request'),
    quotedWords(prompt.system, 'Insist on'),
    textUnder(quoted, 'given: work'),
  );
  return { text: inFlow ?? write(prompt, quoted), isJson: false };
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
    choice: [options.find((option) => quotedWords(system, 'Insist on').includes(option)) ?? options[0]],
    why: 'It fits.',
  };
}

/** One task for each member whose skill shares a word with the request, each after the one whose result it needs. */
function plan(quoted: readonly Quoted[]): object {
  const request = textUnder(quoted, 'the request');
  const members = textUnder(quoted, 'your team')
    .split('\n')
    .map((line) => /^(\S+?)( \(you\))?: ([^;]*)/.exec(line)!)
    .map(([line, agent, isLead, can]) => ({ line, agent, isLead, can: can! }))
    .filter(({ can }) => stemsOf(can).some((stem) => stemsOf(request).includes(stem)));
  const distinct = members.filter(({ can }, at) => members.findIndex((member) => member.can === can) === at);
  if (distinct.length < 2) return { action: 'answer' };
  const needs = ({ line }: { line: string }) => Number(/from their|; needs/.test(line));
  const tasks = distinct
    .toSorted((a, b) => needs(a) - needs(b))
    .map((member, at) => ({
      agent: member.agent,
      task: member.can,
      after: at > 0 && needs(member) === 1 ? [1] : [],
    }));
  const reviewer = distinct.find(({ can, isLead }) => can.startsWith('Checks') && !isLead)?.agent ?? '';
  return { action: 'split', tasks, constraints: [], missing: [], files: false, reviewer };
}

function review({ system }: ScriptedPrompt, quoted: readonly Quoted[], isNeverContent: boolean): object {
  const { text } = quoted.at(-1)!;
  const missing = quotedWords(system, 'Insist on').find((word) => !text.toLowerCase().includes(word));
  if (missing !== undefined) return { verdict: 'change', why: `It says nothing about ${missing}.` };
  if (!isNeverContent) return { verdict: 'accept', why: '' };
  return { verdict: 'change', why: `After ${text.length} characters it is still not convincing.` };
}

/** A text that quotes all it was shown. */
function write({ text: prompt }: ScriptedPrompt, quoted: readonly Quoted[]): string {
  const lines = quoted.flatMap(({ label, text }) => {
    if (label === 'the request') return [`The request: ${text}`];
    if (label === 'your task') return [`Part: ${text}.`];
    if (label === 'your text' || label.startsWith('[')) return [text];
    if (label.startsWith('concern')) return [`In answer to the concern "${text}": this is taken care of.`];
    if (label.startsWith('file')) return [`Of ${label}: ${text.split('\n').slice(0, 3).join(' / ')}`];
    if (label.startsWith('result of')) return [`Building on the ${label}: ${text.split('\n')[0]}`];
    return [];
  });
  return [...new Set(lines)].join('\n') || `The request: ${prompt}`;
}

function textUnder(quoted: readonly Quoted[], label: string): string {
  return quoted.find((block) => block.label.startsWith(label))?.text ?? '';
}

/** `Insist on "encryption"` → `encryption`. */
function quotedWords(text: string, after: string): readonly string[] {
  return [...text.matchAll(new RegExp(`${after} "([^"]+)"`, 'g'))].map((match) => match[1]!.toLowerCase());
}

/** Beginnings of the longer words: "requirements" and "requires" are near enough. */
function stemsOf(text: string): readonly string[] {
  return (text.toLowerCase().match(/\p{L}{4,}/gu) ?? []).map((word) => word.slice(0, 5));
}
