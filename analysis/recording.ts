/**
 * Records LLM and tool calls in an append-only JSON Lines file, so that an experiment can be repeated without the models.
 * If a request has two responses, the first one is used.
 */
import { hash } from 'node:crypto';
import { appendFileSync, type BigIntStats, existsSync, readFileSync, statSync } from 'node:fs';
import { toCanonicalJson } from '../protocol/canonical.ts';
import { AmpError } from '../protocol/errors.ts';

/** Everything that determines a response. */
export interface RecordedQuestion {
  readonly model: string;
  /** Absent for the server's default. */
  readonly temperature?: number | undefined;
  /** Distinguishes independent samples. A simulation derives it from the run and the agent, unless the temperature is 0. */
  readonly seed?: number | undefined;
  /** The system prompt. */
  readonly system?: string | undefined;
  readonly prompt: string;
  /** The request's other fields, such as its schema, tools and tool results. */
  readonly more?: Readonly<Record<string, unknown>> | undefined;
}

/** It also keeps the response's other fields, such as tool calls. */
export interface RecordedAnswer {
  readonly text: string;
  /** Input plus output tokens. */
  readonly tokenCount: number;
  /** The response ended at a token limit. */
  readonly isCutOff?: boolean;
  /** Real duration of the call. Older recordings have none. */
  readonly tookMs?: number;
}

type Line = RecordedAnswer & { readonly question: RecordedQuestion };

interface Read {
  readonly version: string;
  readonly answers: Map<string, RecordedAnswer>;
}

/** Cache by path, because every run reads the file and it can be long. */
const known = new Map<string, Read>();

export function idOf(question: RecordedQuestion): string {
  return hash('sha256', toCanonicalJson(question)).slice(0, 32);
}

/** Returns the responses by request id ({@link idOf}). @throws AmpError AMP-1903 with the number of an invalid line */
export function readAnswers(path: string): ReadonlyMap<string, RecordedAnswer> {
  const version = describeWriting(path);
  const before = known.get(path);
  if (before?.version === version) return before.answers;
  const answers = new Map<string, RecordedAnswer>();
  const lines = existsSync(path) ? readFileSync(path, 'utf8').split('\n') : [];
  // Text after the last line end is still being written.
  lines.slice(0, -1).forEach((line, at) => {
    const { question, ...answer } = parseLine(line, `${path}:${at + 1}`);
    const id = idOf(question);
    if (!answers.has(id)) answers.set(id, answer);
  });
  known.set(path, { version, answers });
  return answers;
}

export function recordAnswer(path: string, question: RecordedQuestion, answer: RecordedAnswer): void {
  const before = known.get(path);
  const isCurrent = before?.version === describeWriting(path);
  appendFileSync(path, `${JSON.stringify({ question, ...answer })}\n`);
  // Update the cache, so that recording does not parse the whole file again for each call.
  if (!isCurrent) return;
  const id = idOf(question);
  if (!before.answers.has(id)) before.answers.set(id, answer);
  known.set(path, { version: describeWriting(path), answers: before.answers });
}

function parseLine(line: string, place: string): Line {
  try {
    const parsed = JSON.parse(line) as Partial<Line>;
    if (typeof parsed.question === 'object' && typeof parsed.text === 'string')
      return { ...parsed, question: parsed.question, text: parsed.text, tokenCount: parsed.tokenCount ?? 0 };
  } catch {
    // The error below covers this case too.
  }
  const what = `${place}: this line is not a recorded answer. Remove the line, and the next run calls the LLM again.`;
  throw new AmpError('AMP-1903', what, { place });
}

function describeWriting(path: string): string {
  const found: BigIntStats | undefined = statSync(path, { bigint: true, throwIfNoEntry: false });
  return found === undefined ? 'none' : `${found.mtimeNs} ${found.size}`;
}
