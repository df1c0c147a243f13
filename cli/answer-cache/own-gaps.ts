/** The user's questions that the documents did not answer. They stay on this machine until the user publishes one. */
import { answersKeptMs, openAnswerFiles } from './answer-files.ts';

interface OwnGap {
  readonly question: string;
  readonly at: number;
}

const bucket = 'gaps-1';
const gapsMax = 200;

/** The oldest first, so that a new question changes no number. */
export function listOwnGaps(mesh: string): readonly OwnGap[] {
  const gaps: OwnGap[] = JSON.parse(openAnswerFiles().load(bucket, mesh) ?? '[]');
  return gaps.filter(({ at }) => at > Date.now() - answersKeptMs);
}

/** Adds an unanswered question, or removes one that has been answered. */
export function updateOwnGaps(mesh: string, question: string, isGap: boolean): void {
  const before = listOwnGaps(mesh);
  const others = before.filter((gap) => gap.question !== question);
  const wasGap = others.length < before.length;
  if (isGap === wasGap) return;
  const gaps = isGap ? [...others, { question, at: Date.now() }].slice(-gapsMax) : others;
  openAnswerFiles().save(bucket, mesh, JSON.stringify(gaps));
}
