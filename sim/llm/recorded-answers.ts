/**
 * Answers of language models in a file, a line of JSON for each with its whole question: whoever has the file repeats the
 * experiment without the models. Lines are added, never changed; of two answers to one question the first counts.
 */
import { appendFileSync, type BigIntStats, existsSync, readFileSync, statSync } from 'node:fs';
import { AmpError } from '../../protocol/errors.ts';
import { idOf, type ThinkingAnswer, type ThinkingQuestion } from './question.ts';

interface Line extends ThinkingAnswer {
  readonly question: ThinkingQuestion;
}

interface Read {
  readonly version: string;
  readonly answers: ReadonlyMap<string, ThinkingAnswer>;
}

/** By path: each run looks, and the file is long. */
const known = new Map<string, Read>();

/** By {@link idOf} the question. @throws AmpError AMP-1903 naming the line that is none */
export function readAnswers(path: string): ReadonlyMap<string, ThinkingAnswer> {
  const version = describeWriting(path);
  const before = known.get(path);
  if (before?.version === version) return before.answers;
  const answers = new Map<string, ThinkingAnswer>();
  const lines = existsSync(path) ? readFileSync(path, 'utf8').split('\n') : [];
  // What follows the last line end is being written.
  lines.slice(0, -1).forEach((line, at) => {
    const { question, text, tokenCount } = parseLine(line, `${path}:${at + 1}`);
    const id = idOf(question);
    if (!answers.has(id)) answers.set(id, { text, tokenCount });
  });
  known.set(path, { version, answers });
  return answers;
}

export function recordAnswer(
  path: string,
  question: ThinkingQuestion,
  { text, tokenCount }: ThinkingAnswer,
): void {
  const line: Line = { question, text, tokenCount };
  appendFileSync(path, `${JSON.stringify(line)}\n`);
}

function parseLine(line: string, place: string): Line {
  try {
    const parsed = JSON.parse(line) as Partial<Line>;
    if (typeof parsed.question === 'object' && typeof parsed.text === 'string')
      return { question: parsed.question, text: parsed.text, tokenCount: parsed.tokenCount ?? 0 };
  } catch {
    // Said below: it is no answer either way.
  }
  const what = `${place}: this is no kept answer. Remove the line, and the model is asked again.`;
  throw new AmpError('AMP-1903', what, { place });
}

function describeWriting(path: string): string {
  const found: BigIntStats | undefined = statSync(path, { bigint: true, throwIfNoEntry: false });
  return found === undefined ? 'none' : `${found.mtimeNs} ${found.size}`;
}
