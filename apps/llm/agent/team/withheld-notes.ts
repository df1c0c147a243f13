/** Remembers which notes an agent has kept back in pooling, so that a later request for its notes does not get them. */

import { evictOldest } from '../../../../protocol/collections/bounded.ts';
import { fenceRule } from '../../../../protocol/models/fence.ts';
import type { AgentLoop } from '../agent-loop.ts';
import type { Member } from './member.ts';
import { splitNotes } from './paragraphs.ts';

const jobsMax = 256;
/** By the id of the job. */
const withheldBy = new WeakMap<AgentLoop, Map<string, ReadonlySet<string>>>();

/** A note that the agent gives later in the same job is no longer withheld. */
export function noteChoice(
  loop: AgentLoop,
  job: string,
  offered: readonly string[],
  given: readonly string[],
): void {
  const jobs = withheldBy.get(loop) ?? new Map<string, ReadonlySet<string>>();
  withheldBy.set(loop, jobs);
  jobs.set(job, new Set([...(jobs.get(job) ?? []), ...offered].filter((note) => !given.includes(note))));
  evictOldest(jobs, jobsMax);
}

/**
 * The member's instructions without the withheld notes, and a system prompt made of these instructions. `undefined`
 * if the member withheld no notes.
 */
export function withoutWithheld({ loop, init, job }: Member) {
  const threads = job.space.entries().map(({ thread = '' }) => withheldBy.get(loop)?.get(thread));
  const withheld = threads.find((notes) => notes !== undefined && notes.size > 0);
  if (withheld === undefined) return undefined;

  const instructions = splitNotes(init.instructions ?? '')
    .filter((note) => !withheld.has(note))
    .join('\n\n');
  return { instructions, system: [`What you can do: ${init.can}`, instructions, fenceRule].join('\n') };
}
