/**
 * Records LLM and tool calls in an append-only JSON Lines file, so that an experiment can be repeated without the models.
 * If a request has two responses, the first one is used.
 */
import { hash } from 'node:crypto';
import { appendFileSync, closeSync, openSync, readSync, statSync } from 'node:fs';
import { AmpError } from '../protocol/errors.ts';
import { toCanonicalJson } from '../protocol/signing/canonical.ts';

/** Everything that determines a response. */
export interface RecordedQuestion {
  readonly model: string;
  /** Absent for the server's default. */
  readonly temperature?: number | undefined;
  /** Distinguishes independent samples. A simulation derives one for each call, unless the temperature is 0. */
  readonly seed?: number | undefined;
  /** Counts an agent's repetitions of the request in a run, from 1. It is not sent. */
  readonly sample?: number | undefined;
  /** The system prompt. */
  readonly system?: string | undefined;
  readonly prompt: string;
  /** The request's other fields, such as its schema, tools and tool results. */
  readonly more?: Readonly<Record<string, unknown>> | undefined;
}

/** A recorded answer also keeps the response's other fields, such as tool calls. */
export interface RecordedAnswer {
  readonly text: string;
  /** Input plus output tokens. */
  readonly tokenCount: number;
  /** The output tokens within `tokenCount`, if the server states them. */
  readonly writtenCount?: number | undefined;
  /** The price of a million input and output tokens at the time of the call, if it was known. */
  readonly price?: { readonly in: number; readonly out: number } | undefined;
  /** The response ended at a token limit. */
  readonly isCutOff?: boolean;
  /** Real duration of the call. Older recordings have none. */
  readonly tookMs?: number;
}

type Line = RecordedAnswer & { readonly question: RecordedQuestion };

interface Read {
  version: string;
  readonly answers: Map<string, RecordedAnswer>;
  /** The complete lines that have been read: their bytes, their number and the last one. */
  byteCount: number;
  lineCount: number;
  lastLine: Buffer;
}

/** A file is read in parts, because it can be longer than a string. A longer line gets a larger part. */
const partBytes = 16_000_000;

/** Cache by path, because every run reads the file and it can be long. */
const known = new Map<string, Read>();

export function idOf(question: RecordedQuestion): string {
  return hash('sha256', toCanonicalJson(question)).slice(0, 32);
}

/** Returns the responses by request id ({@link idOf}). @throws AmpError AMP-1903 with the number of an invalid line */
export function readAnswers(path: string): ReadonlyMap<string, RecordedAnswer> {
  const found = statSync(path, { bigint: true, throwIfNoEntry: false });
  const version = `${found?.mtimeNs} ${found?.size}`;
  const before = known.get(path);
  if (before?.version === version) return before.answers;
  const size = Number(found?.size ?? 0);
  // A sweep appends all the time, so only the new lines of a file that has grown are parsed.
  const isExtended =
    before !== undefined &&
    size > before.byteCount &&
    readBytes(path, before.byteCount - before.lastLine.length, before.lastLine.length).equals(
      before.lastLine,
    );
  const read = isExtended
    ? before
    : { version, answers: new Map(), byteCount: 0, lineCount: 0, lastLine: Buffer.alloc(0) };
  known.delete(path);
  readLines(path, size, read);
  known.set(path, Object.assign(read, { version }));
  return read.answers;
}

export function recordAnswer(path: string, question: RecordedQuestion, answer: RecordedAnswer): void {
  appendFileSync(path, `${JSON.stringify({ question, ...answer })}\n`);
}

function readLines(path: string, size: number, read: Read): void {
  for (let length = partBytes; read.byteCount < size;) {
    const isLast = read.byteCount + length >= size;
    const bytes = readBytes(path, read.byteCount, Math.min(length, size - read.byteCount));
    // Text after the last line end is still being written.
    const end = bytes.lastIndexOf('\n') + 1;
    const lines = bytes.toString('utf8', 0, end).split('\n').slice(0, -1);
    for (const line of lines) {
      const { question, ...answer } = parseLine(line, `${path}:${++read.lineCount}`);
      const id = idOf(question);
      if (!read.answers.has(id)) read.answers.set(id, answer);
    }
    read.byteCount += end;
    if (end === 0) length *= 2;
    else read.lastLine = Buffer.from(`${lines.at(-1)}\n`);
    if (isLast) return;
  }
}

function readBytes(path: string, start: number, length: number): Buffer {
  const file = openSync(path, 'r');
  try {
    const bytes = Buffer.allocUnsafe(length);
    return bytes.subarray(0, readSync(file, bytes, 0, length, start));
  } finally {
    closeSync(file);
  }
}

function parseLine(line: string, place: string): Line {
  try {
    const parsed = JSON.parse(line) as Partial<Line>;
    if (typeof parsed.question === 'object' && typeof parsed.text === 'string') {
      return { ...parsed, question: parsed.question, text: parsed.text, tokenCount: parsed.tokenCount ?? 0 };
    }
  } catch {
    // The error below covers this case too.
  }
  const what = `${place}: this line is not a recorded answer. Remove the line, and the next run calls the LLM again.`;
  throw new AmpError('AMP-1903', what, { place });
}
