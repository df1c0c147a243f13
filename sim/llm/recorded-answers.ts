/**
 * Stores LLM requests and responses in an append-only JSONL file, so that an experiment can be repeated without the
 * models. If a request has two responses, the first one is used.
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

/** Cache by path, because every run reads the file and it can be long. */
const known = new Map<string, Read>();

/** Returns the responses by request id ({@link idOf}). @throws AmpError AMP-1903 with the number of an invalid line */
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
    // The error below covers this case too.
  }
  const what = `${place}: this is not a recorded answer. Remove the line, and the model is asked again.`;
  throw new AmpError('AMP-1903', what, { place });
}

function describeWriting(path: string): string {
  const found: BigIntStats | undefined = statSync(path, { bigint: true, throwIfNoEntry: false });
  return found === undefined ? 'none' : `${found.mtimeNs} ${found.size}`;
}
