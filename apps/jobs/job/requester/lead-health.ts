/** Feeds the node's record of health with the leads of jobs, and puts sick leads last. */
import type { Agent } from '../../../../client/connection/index.ts';
import { readHealth, trackWork } from '../../../../client/internal.ts';
import type { Did } from '../../../../protocol/brand.ts';
import { listLeads } from '../../../../protocol/job/coordination.ts';
import type { TeamBid } from '../../../../protocol/job/messages.ts';
import type { WorkEnd } from '../../../../protocol/work/index.ts';
import type { JobResult } from './ask-types.ts';
import type { JobLog } from './job-log.ts';

const kind = 'amp:lead';
/** A slow agent stays first only if its fit, knowledge or reputation exceeds its rival's by this much. */
const clearLead = 0.1;

/** A lead that is only slow keeps its place if it is clearly better or cheaper than the next healthy one. */
export async function preferHealthyLeads(
  agent: Agent,
  ranked: readonly TeamBid[],
): Promise<readonly TeamBid[]> {
  if (ranked.length < 2) return ranked;
  const health = await readHealth(agent, [kind]);
  const reasonOf = (bid: TeamBid) => health.get(bid.agent)?.reason;
  const rival = ranked.find((bid) => reasonOf(bid) === undefined);
  if (rival === undefined) return ranked;

  const isAvoided = (bid: TeamBid) =>
    reasonOf(bid) === 'failing' || (reasonOf(bid) !== undefined && !isBetter(bid, rival));
  return ranked.toSorted((a, b) => Number(isAvoided(a)) - Number(isAvoided(b)));
}

function isBetter(bid: TeamBid, rival: TeamBid): boolean {
  const merits = ['fit', 'knowledge', 'reputation'] as const;
  return bid.price < rival.price || merits.some((merit) => bid[merit] - rival[merit] > clearLead);
}

export function trackLeads(agent: Agent, job: string) {
  let current: { readonly lead: Did; readonly end: (end: WorkEnd) => void } | undefined;
  let stopFollowing: (() => void) | undefined;

  function look(log: JobLog): void {
    const view = log.view();
    // The time of a vote or of a batch says little about its lead.
    if (view.team === undefined || (view.team.vote ?? view.team.each) !== undefined) return;
    const lead = listLeads(view).find((did) => log.members().includes(did));
    if (lead === current?.lead || view.team.outcome !== undefined) return;

    const hasFailed = view.gaveUps.some((gaveUp) => gaveUp.agent === current?.lead && !gaveUp.isOutOfBudget);
    current?.end(hasFailed ? 'failed' : 'abandoned');
    current = lead && { lead, end: trackWork(agent, { kind, worker: lead, task: job }) };
  }

  return {
    follow(log: JobLog): void {
      stopFollowing = log.onChange(() => look(log));
      look(log);
    },
    finish(result: JobResult | undefined): void {
      stopFollowing?.();
      if (result === undefined) current?.end('skipped');
      else current?.end(result.view.team?.outcome === undefined ? 'abandoned' : 'done');
    },
  };
}
