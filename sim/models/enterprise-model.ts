/**
 * Simulates one goal with six deliverables, using nested coalitions of the production state machines. The winner of a
 * deliverable forms a team for its parts, and the winner of a part forms a team for its pieces. Each leader finds
 * candidates by semantic search, and no agent has a global view.
 */

import type { ScenarioModel } from '../scenario/model.ts';
import { networkField } from '../scenario/network-keys.ts';
import { integer, number, optional, required, share } from '../scenario/shape.ts';
import { EnterpriseRun, type EnterpriseScenario } from './enterprise-run.ts';

export const enterpriseModel: ScenarioModel = {
  name: 'enterprise',
  about: 'six deliverables of one goal, produced by nested teams found through semantic search',
  keys: {
    agents: { ...required(integer(60, 2_000)), note: 'who may be asked; one more has the intention' },
    network: networkField,
    workMs: { ...required(number(1)), note: 'mean time for a piece' },
    leaseMs: {
      ...required(number(30)),
      note: 'silence that costs a maker of pieces its work; each level above has one more',
    },
    deadShare: { ...optional(share), note: 'agents that die for good while work runs' },
    dies: {
      ...optional({ type: 'text', oneOf: ['anyone', 'leaders'] }),
      note: 'whom: by lot, or those that lead most others first. Default anyone',
    },
  },
  metrics: {
    deliverables: 'deliverables accepted by the requester, out of six',
    wholeShare: 'pieces that are in the accepted deliverables, of all pieces asked for, 0 to 1',
    makespanMs: 'virtual ms until the last deliverable, or the time limit',
    messagesPerAgent: 'messages sent, for each agent',
    largestShare: 'messages to and from the busiest agent, as a share of all messages',
    coalitions: 'coalitions that were asked for, at every depth',
    depth: 'nesting depth of the teams',
    taskedShare: 'agents that worked on something, 0 to 1',
    died: 'agents that died',
    leadersDied: 'agents that died while leading a team',
  },
  run: (settings: EnterpriseScenario, seed) => new EnterpriseRun(settings, seed).run(),
};
