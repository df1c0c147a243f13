/** The latest work of agents, as their nodes have seen it, and the rule by which a skill counts as failing. */
import * as z from 'zod';
import { brokenFailuresMin, healthWindow } from './work-report.ts';

const label = z.string().max(200);
export const workTextMax = 500;

export const workEntrySchema = z.object({
  kind: z.enum(['call', 'durable call', 'part', 'task', 'ballot']),
  atMs: z.number(),
  tookMs: z.number().optional(),
  /** The DID and the name of the agent that has asked for it. */
  caller: label.optional(),
  callerName: label.optional(),
  /** The id of its durable call, coalition or vote. */
  topic: label.optional(),
  space: label.optional(),
  /** A part's name, or a vote's question and the ballot. */
  text: z.string().max(workTextMax).optional(),
  /** Set for a failure: the class of its error. */
  errorName: label.optional(),
  error: z.string().max(workTextMax).optional(),
});
export type WorkEntry = z.infer<typeof workEntrySchema>;

export const skillHistorySchema = z.object({
  agent: label,
  /** A skill, or `tasks` or `ballots` for work that names no skill. */
  skill: label,
  done: z.int(),
  failed: z.int(),
  /** The oldest first. The latest failures stay also when many successes have followed. */
  entries: z.array(workEntrySchema),
});
export type SkillHistory = z.infer<typeof skillHistorySchema>;

/** A failure of the night must still be shown in the morning. */
const failingMs = 24 * 3_600_000;

export const isFailed = ({ errorName }: WorkEntry) => errorName !== undefined;

/** So many successes in a row show that a skill is repaired. */
const repairedCount = 3;

/** The last ten outcomes of the last day, if the latest has failed, or at least three of them and one of the last three. */
export function findFailingOutcomes<Entry extends WorkEntry>(
  entries: readonly Entry[],
  nowMs: number,
): Entry[] | undefined {
  const latest = entries.filter(({ atMs }) => nowMs - atMs < failingMs).slice(-healthWindow.outcomesMax);
  const last = latest.at(-1);
  if (last === undefined || !latest.slice(-repairedCount).some(isFailed)) return undefined;
  return isFailed(last) || latest.filter(isFailed).length >= brokenFailuresMin ? latest : undefined;
}
