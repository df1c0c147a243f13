/**
 * Simulates one goal with six deliverables, using nested coalitions of the production state machines. The winner of a
 * deliverable forms a team for its parts, and the winner of a part forms a team for its pieces. Each leader finds
 * candidates by semantic search, and no agent has a global view.
 */

import type { ScenarioModel } from '../../../sim/scenario/model.ts';
import { networkField } from '../../../sim/scenario/network-keys.ts';
import { integer, number, optional, required, share } from '../../../sim/scenario/shape.ts';
import { EnterpriseRun, type EnterpriseScenario } from './enterprise-run.ts';

export const enterpriseModel: ScenarioModel = {
  name: 'enterprise',
  about: 'six deliverables of one goal, produced by nested teams found through semantic search',
  keys: {
    agents: {
      ...required(integer(60, 2_000)),
      note: 'the number of agents that can join teams; one extra agent requests the job',
    },
    network: networkField,
    workMs: {
      ...required(number(1)),
      note: 'the mean time for one subtask at the lowest level of the nested teams',
    },
    leaseMs: {
      ...required(number(30)),
      note: 'how long a worker may be silent before it loses its subtask; each higher level of teams waits this much longer',
    },
    deadShare: {
      ...optional(share),
      note: 'the share of agents that crash during the job and never restart',
    },
    dies: {
      ...optional({ type: 'text', oneOf: ['anyone', 'leaders'] }),
      note: 'which agents crash: random agents (`anyone`, the default), or agents that are leading a team (`leaders`)',
    },
  },
  metrics: {
    deliverables: 'deliverables accepted by the requester, out of six',
    wholeShare: 'share of all subtasks that are part of an accepted deliverable, 0 to 1',
    makespanMs: 'time until the last deliverable was accepted, or the time limit, virtual ms',
    messagesPerAgent: 'messages sent per agent',
    largestShare: 'messages to and from the busiest agent, as a share of all messages',
    coalitions: 'attempts to form a team, at all nesting levels',
    depth: 'nesting depth of the teams',
    taskedShare: 'share of agents that were given work, 0 to 1',
    died: 'agents that crashed',
    leadersDied: 'agents that crashed while leading a team',
  },
  run: (settings: EnterpriseScenario, seed) => new EnterpriseRun(settings, seed).run(),
};
