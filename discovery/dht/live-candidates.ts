/** Chooses which of a query's candidates get a liveness probe, and builds the result from the live ones. */

import type { NodeId } from '../../protocol/brand.ts';
import { cutReason, passesFilter } from '../query.ts';
import { isCut } from './query-pages.ts';
import {
  type DhtFound,
  type DhtQuery,
  type Probe,
  poolMax,
  type SkillCandidates,
  sortCandidates,
} from './query-state.ts';

/** Rounds of probing end when this many candidates beyond the limit turned out dead. */
const probesPerSkillMax = 24;

export interface OwnLoads {
  ownLoad(agent: string, node: string): number | undefined | 'foreign';
}

/** Marks the candidates that are known to be offline, so that they take no live one's place. */
export function markAbsent(ask: DhtQuery, here: OwnLoads): void {
  for (const { candidates } of ask.skills) {
    for (const candidate of candidates.values()) {
      const { agent, node } = candidate.capability.body;
      candidate.isAbsent = ask.absent.has(`${agent} ${node}`) || here.ownLoad(agent, node) === undefined;
    }
  }
}

/** The best candidates not yet known to be alive, by node. They are marked as probed. */
export function chooseProbes(ask: DhtQuery, spareCount: number, here: OwnLoads): Map<NodeId, Set<string>> {
  const wanted = new Map<NodeId, Set<string>>();
  for (const skill of ask.skills) {
    const sorted = sortCandidates(skill);
    let aliveCount = 0;
    let probedCount = 0;
    for (const { capability } of sorted) {
      if (aliveCount >= ask.limit + spareCount || probedCount >= probesPerSkillMax + ask.limit) break;
      const { agent, node } = capability.body;
      const name = `${agent} ${node}`;
      const own = here.ownLoad(agent, node);
      if (own !== 'foreign' || ask.probed.has(name)) {
        probedCount += 1;
        const isAlive = own === 'foreign' ? ask.loads.has(name) : own !== undefined;
        if (isAlive) aliveCount += 1;
        // Spare candidates are probed only in the first round.
        if (ask.isProbing && aliveCount >= ask.limit) break;
        continue;
      }
      aliveCount += 1;
      probedCount += 1;
      const agents = wanted.get(node as NodeId) ?? new Set<string>();
      if (agents.size >= poolMax) continue;
      wanted.set(node as NodeId, agents.add(agent));
      ask.probed.add(name);
    }
  }
  return wanted;
}

/**
 * Handles an unanswered probe. Reaching a distant, hidden node can take longer than a search. Its dial has not failed, and
 * it has renewed its record lately, so its agents stay in the result, which says so.
 */
export function assumeAlive(ask: DhtQuery, { node, agents, needsDial }: Omit<Probe, 'dueAtMs'>): void {
  if (!needsDial) return;
  ask.reasons.add('liveness-unconfirmed');
  for (const agent of agents) ask.loads.set(`${agent} ${node}`, 0);
}

export function concludeQuery(ask: DhtQuery, here: OwnLoads): DhtFound {
  const skills = ask.skills.map((skill): SkillCandidates => {
    const candidates = sortCandidates(skill)
      .map(({ capability, similarity }) => {
        const { agent, node } = capability.body;
        const own = here.ownLoad(agent, node);
        return {
          capability,
          similarity,
          load: own === 'foreign' ? ask.loads.get(`${agent} ${node}`) : own,
        };
      })
      .filter(({ capability, load }) => passesFilter(capability.body, load, ask.query.filter));
    return { skill: skill.skill, candidates };
  });
  return {
    type: 'found',
    request: ask.request,
    query: ask.query,
    skills,
    lookups: ask.lookups,
    nodesAskedCount: ask.asked.size,
    nodesAnsweredCount: ask.answered.size,
    messageCount: ask.messageCount,
    byteCount: ask.byteCount,
    recordCount: ask.recordCount,
    refusedCount: ask.refusedCount,
    reasons: isCut(ask) ? [...ask.reasons, cutReason] : [...ask.reasons],
  };
}
