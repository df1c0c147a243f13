/** Questions with known answers, and their scoring, for `ampmesh eval`, `ampmesh trial` and the simulator. */
import { existsSync, readFileSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { parse } from 'yaml';
import * as z from 'zod';
import { AmpError } from '../protocol/errors.ts';
import { hasAnswer, holdsText, readFinalAnswer } from '../protocol/selection/index.ts';
import { decodeSavedText } from '../protocol/text/index.ts';
import { meanOf } from './statistics.ts';

export interface EvalCase {
  readonly ask: string;
  /** Paths. */
  readonly attach: readonly string[];
  /** A right answer contains all of these, and none of `avoid`. */
  readonly expect: readonly string[];
  readonly avoid: readonly string[];
  /** A right answer contains one of these, if there are any. */
  readonly answers: readonly string[];
  /** Texts that hold the answer. In a team, each is known to one agent only. */
  readonly facts: readonly string[];
  /** `ampmesh trial` lists the scores by subject. */
  readonly subject?: string | undefined;
  /** The labels from which an agent must choose in a trial. */
  readonly options?: readonly string[] | undefined;
}

/** An answer must come first: one that is buried in a long text, or found there by chance, does not count. */
export const scoredChars = 300;

const texts = z.preprocess((said) => [said ?? []].flat(), z.array(z.coerce.string().min(1))).default([]);
const labelling = { subject: z.string().min(1).optional(), options: z.array(z.string()).optional() };
const yamlCases = z
  .array(
    z
      .strictObject({
        ask: z.string().min(1),
        attach: texts,
        expect: texts,
        avoid: texts,
        answers: texts,
        facts: texts,
        ...labelling,
      })
      .refine(
        (example) => example.expect.length + example.avoid.length + example.answers.length > 0,
        'needs `expect` or `avoid`',
      ),
  )
  .min(1);
const jsonCase = z.object({
  question: z.string().min(1),
  answers: texts.refine((all) => all.length > 0, 'needs an answer'),
  sources: texts,
  // Earlier releases ignored these fields, whatever they held.
  subject: labelling.subject.catch(undefined),
  options: labelling.options.catch(undefined),
});

/**
 * Reads a YAML list, a JSON Lines file, a JSON list of such lines, or a folder with `questions.jsonl`.
 * @throws AmpError AMP-1502 with the position of the mistake
 */
export function parseCases(
  path: string,
  readFile: (path: string) => Uint8Array = readFileSync,
): readonly EvalCase[] {
  const isFolder = statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
  const file = isFolder ? join(path, 'questions.jsonl') : path;
  const isJson = file.endsWith('.jsonl');
  const read = (name: string) => decodeSavedText(readFile(name));
  const locate = (name: string) => resolve(dirname(file), name);
  let place = '';
  let cases: EvalCase[];
  function readJsonCase(row: unknown): EvalCase {
    const { question, answers, sources, ...labels } = jsonCase.parse(row);
    const facts = sources.map((source) => read(locate(source)).trim());
    return { ask: question, answers, facts, attach: [], expect: [], avoid: [], ...labels };
  }
  try {
    const content = read(file);
    if (isJson) {
      cases = content.split('\n').flatMap((line, at) => {
        place = `line ${at + 1}: `;
        return line.trim() === '' ? [] : readJsonCase(JSON.parse(line));
      });
    } else if (file.endsWith('.json') && /[{,]\s*"question"\s*:/.test(content)) {
      cases = z.array(z.unknown()).parse(JSON.parse(content)).map(readJsonCase);
    } else {
      cases = yamlCases
        // Every value is text: "1.50" stays as it is written.
        .parse(parse(content, { schema: 'failsafe' }))
        .map((example) => ({ ...example, attach: example.attach.map(locate) }));
    }
    if (cases.length === 0) throw new Error('the file is empty');
  } catch (cause) {
    const what = (cause instanceof z.ZodError ? z.prettifyError(cause) : String(cause)).replace(/\s+/g, ' ');
    const form = isJson
      ? 'have lines like {"question": …, "answers": […]}'
      : 'be a list of "- { ask: …, expect: … }"';
    const problem =
      isJson || /\.(ya?ml|json)$/i.test(file) || !existsSync(file)
        ? `must ${form}: ${place}${what.slice(0, 300)}`
        : `is not in a supported format. Use a YAML file with a list of "- { ask: …, expect: … }", a JSON Lines file (.jsonl), or a folder that contains questions.jsonl.`;
    throw new AmpError('AMP-1502', `${file} ${problem}`, { file }, cause);
  }
  return cases;
}

/** The result of each of the case's checks. */
export function checkAnswer({ expect, avoid, answers }: EvalCase, text: string): readonly boolean[] {
  return [
    ...expect.map((words) => holdsText(text, words)),
    ...avoid.map((words) => !holdsText(text, words)),
    ...(answers.length === 0 ? [] : [answers.some((words) => holdsText(text, words))]),
  ];
}

/** An answer that the reply marks as such, or gives as JSON, counts wherever it is. */
export function isRight(evalCase: EvalCase, text: string): boolean {
  const kind = readFinalAnswer({ text: '' }, text)?.kind;
  if (evalCase.answers.length > 0 && (kind === 'marked' || kind === 'data')) {
    return scoreReply(evalCase, text) === 1;
  }
  return (
    checkAnswer(evalCase, text.slice(0, scoredChars)).every(Boolean) &&
    !evalCase.avoid.some((words) => holdsText(text, words))
  );
}

/** `answers` must be in the final answer, because the reasoning may name several. `expect` and `avoid` apply to all of the reply. */
export function scoreReply(evalCase: EvalCase, reply: string): number {
  const question = { text: evalCase.ask, options: evalCase.options };
  const isAnswer = (answer: string) => hasAnswer(question, reply, answer);
  const checks = [
    ...checkAnswer({ ...evalCase, answers: [] }, reply),
    ...(evalCase.answers.length > 0 ? [evalCase.answers.some(isAnswer)] : []),
  ];
  return meanOf(checks.map(Number));
}
