/** The user's recent answers with their ratings and corrections, for `ampmesh agent improve`. Private answers are left out. */
import { type AskInit, composeAnswer, type RecalledResult } from '../../client.ts';
import { isPrivateJob } from '../../protocol/privacy/index.ts';
import { listAnswerFiles, openAnswerFiles } from './answer-files.ts';

export interface Feedback {
  /** When the question was asked, in Unix ms. */
  readonly at: number;
  readonly question: string;
  readonly answer: string;
  /** The names of the agents that worked on the answer. */
  readonly agents: readonly string[];
  /** From 0 to 1. */
  readonly rating?: number | undefined;
  readonly correction?: string | undefined;
}

type Row = Feedback & { readonly job: string; readonly note?: string | undefined };

const bucket = 'feedback-1';
/** About a page, which is also the limit of a correction. */
const charsMax = 2_000;

export const clipFeedback = (text: string) =>
  text.length > charsMax ? `${text.slice(0, charsMax).toWellFormed()} […]` : text;

export function keepForFeedback(init: AskInit, result: RecalledResult): void {
  if (init.isPrivate === true || isPrivateJob(result.view) || result.remembered !== undefined) return;
  const answers = openAnswerFiles();
  if (answers.load(bucket, result.id) !== undefined) return;
  const names = result.contributions.map(({ author, authorName }) => authorName ?? result.names.get(author));
  const row: Row = {
    job: result.id,
    at: Date.now(),
    question: clipFeedback(init.query),
    answer: clipFeedback(composeAnswer(result).text),
    agents: [...new Set(names.filter((name) => name !== undefined))],
  };
  answers.save(bucket, result.id, JSON.stringify(row));
}

/** Does nothing for an answer that was not kept. `note` is the id of the correction. */
export function addFeedback(job: string, change: Pick<Row, 'rating' | 'correction' | 'note'>): void {
  const answers = openAnswerFiles();
  const text = answers.load(bucket, job);
  if (text !== undefined) answers.save(bucket, job, JSON.stringify({ ...JSON.parse(text), ...change }));
}

export function withdrawCorrection(note: string): void {
  for (const row of listOwnFeedback()) {
    if (row.note === note) addFeedback(row.job, { correction: undefined, note: undefined });
  }
}

export function forgetFeedback(job: string): void {
  openAnswerFiles().save(bucket, job, null);
}

export function listOwnFeedback(): readonly Row[] {
  return listAnswerFiles(bucket).map((text) => JSON.parse(text));
}
