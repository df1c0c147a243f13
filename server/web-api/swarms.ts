/** Swarm searches for the web UI, read through the viewer's own agent. */
import * as z from 'zod';
import {
  type Attempt,
  isRejected,
  isTour,
  listSwarms,
  readTrails,
  Swarm,
  type SwarmView,
  shortestTour,
} from '../../apps/swarm/client/index.ts';
import type { Agent } from '../../client/connection/index.ts';
import { AmpError, isErrorNamed } from '../../protocol/errors.ts';
import type { PageViewer } from './person.ts';

export type ListedSearches = Awaited<ReturnType<typeof listSearches>>;
export type ShownSwarm = Awaited<ReturnType<typeof showSwarm>>;

const shownMax = 250;
const followedMax = 3;
const followed = new WeakMap<Agent, Map<string, Promise<Swarm>>>();
const citiesSchema = z.array(z.tuple([z.number(), z.number()]));

export async function listSearches({ person }: PageViewer) {
  return (await listSwarms(await person!.agent())).map(({ id, at, terms: { title } }) => ({ id, at, title }));
}

/** The page polls, so a search stays open instead of being read again. */
async function follow(agent: Agent, id: string): Promise<Swarm> {
  const open = followed.get(agent) ?? new Map<string, Promise<Swarm>>();
  const swarm = open.get(id) ?? Swarm.open(agent, id);
  followed.set(agent, open.set(id, swarm));
  for (const [oldId, old] of [...open].slice(0, -followedMax)) {
    open.delete(oldId);
    old.then((swarm) => swarm.close(), agent.report);
  }
  return swarm.catch((error: unknown) => {
    open.delete(id);
    throw isErrorNamed(error, 'no-such-task') ? new AmpError('AMP-2502', 'There is no such search.') : error;
  });
}

/** Has the details of the attempt `chosenId`, or else of the best. */
export async function showSwarm({ person }: PageViewer, id: string, chosenId: unknown) {
  const swarm = await follow(await person!.agent(), id);
  const { view, agent } = swarm;
  const [marks, online] = await Promise.all([swarm.sense(), swarm.listMembers()]);
  const best = view.best(agent.node);
  const line = view.lineage([best]);
  const brief = (attempt: Attempt) => {
    const { id, at, node, worker, parents, idea, strategy, status, failure } = attempt;
    const reason = failure ?? view.verdictsOn(id).find((verdict) => verdict.reason)?.reason;
    return {
      id,
      at,
      node,
      worker,
      parents,
      idea,
      strategy,
      status,
      reason,
      score: status === 'failed' ? undefined : attempt.score,
      isInBest: line.has(attempt),
    };
  };
  const records = [best];
  for (const record of view.records.slice(view.records.indexOf(best))) {
    if (record.at < records.at(-1)!.at && (record.status === 'verified' || record.node === agent.node)) {
      records.push(record);
    }
  }
  const rejected = view.attempts.filter(isRejected);
  const step = Math.ceil(view.attempts.length / shownMax);
  const shown = new Set([
    view.start,
    ...line.values().take(shownMax),
    ...rejected.slice(-shownMax),
    ...view.attempts.filter((_, at) => at % step === 0),
  ]);
  const chosen = view.find(String(chosenId)) ?? best;
  const byNode = Map.groupBy(view.attempts, ({ node }) => node);
  const members = [...view.members.values()];
  const trails = (what: 'parent' | 'direction') =>
    [...readTrails(marks, what)].map(([name, trail]) => ({
      ...trail,
      name: what === 'parent' ? `on top of: ${view.find(name)?.idea ?? name}` : name,
    }));
  return {
    title: view.terms.title,
    goal: view.terms.goal,
    endReason: view.endReason(Date.now()),
    attemptCount: view.attemptCount,
    isSample: step > 1,
    start: brief(view.start),
    best: brief(best),
    records: records.reverse().map(({ at, score }) => ({ at, score })),
    nodes: [...new Set([...members, ...shown].map(({ node }) => node))].map((node) => ({
      node,
      attemptCount: byNode.get(node)?.length ?? 0,
      latest: byNode.get(node)?.at(-1)?.idea,
      isLost:
        !online.some((machine) => machine.node === node) &&
        members.findLast((member) => member.node === node)?.phase === 'working',
    })),
    attempts: [...shown].sort((a, b) => a.at - b.at).map(brief),
    rejectedCount: rejected.length,
    traces: [...trails('direction').slice(0, 5), ...trails('parent').slice(0, 2)],
    tour: findTour(view, chosen),
    chosen: {
      ...brief(chosen),
      lesson: chosen.lesson,
      output: chosen.output,
      change: chosen.diff ?? JSON.stringify(chosen.candidate),
      bidCount: view.bidsOn(chosen.id).length,
      verdicts: view.verdictsOn(chosen.id).map(({ node, outcome, score }) => ({ node, outcome, score })),
    },
  };
}

function findTour({ terms }: SwarmView, { candidate }: Attempt) {
  const cities = terms.problem === shortestTour.name ? citiesSchema.safeParse(terms.data).data : undefined;
  return cities && isTour(candidate, cities.length) ? candidate.map((city) => cities[city]!) : undefined;
}
