/** A crowd of drones and four things that it does together. Each step throws if it has left an agent or an item out. */
import { sleep } from '../../../client/connection/index.ts';
import { type AgentDefinition, defineAgent, defineSkill, type Self } from '../../../client.ts';
import { votersMax } from '../../../protocol/decisions/index.ts';
import type { AmpError } from '../../../protocol/errors.ts';

export const request = 'Survey a field for weeds';
export const survey = defineSkill({ name: 'survey', description: 'Surveys a field for weeds' });
export const itemsPerAgent = 10;
/** The drones of one field share its items. */
const agentsPerField = 5;
const waitMs = 120_000;

export const stepNames = ['broadcast', 'coalition', 'vote', 'traces'] as const;

export interface Crowd {
  readonly agents: readonly AgentDefinition[];
  readonly steps: Readonly<Record<(typeof stepNames)[number], (user: Self) => Promise<void>>>;
  /** `visits` exceeds the number of items if two drones chose one before either saw the other's trace. */
  readonly counts: { readonly visits: number; readonly timeouts: number };
}

/** @param count a multiple of five */
export function createCrowd(count: number): Crowd {
  const names = Array.from({ length: count }, (_, at) => `drone${at}`);
  const best = [0, count >> 1, count - 1].map((at) => names[at]!);
  const counts = { visits: 0, finished: 0, timeouts: 0 };

  /** Marks an item that has no trace yet. Returns false if there is none. */
  async function visitItem(field: string, { traces }: Self): Promise<boolean> {
    const items = Array.from({ length: agentsPerField * itemsPerAgent }, (_, at) => `${field}${at}`);
    const marked = new Set((await traces.sense(field)).map(({ location }) => location));
    const open = items.filter((item) => !marked.has(item));
    if (open.length === 0) return false;

    counts.visits++;
    await traces.deposit(open[Math.floor(Math.random() * open.length)]!);
    return true;
  }

  async function visitItems(field: string, self: Self): Promise<void> {
    for (let hasMore = true; hasMore;) {
      hasMore = await visitItem(field, self).catch((error: AmpError) => {
        // All drones share one process, which a busy machine can stall for longer than a request may take.
        if (error.code !== 'AMP-1505') throw error;
        counts.timeouts++;
        return true;
      });
    }
    counts.finished++;
  }

  const agents = names.map((name, at) =>
    defineAgent({
      name,
      skills: [survey.handle(() => 'no weeds')],
      onBid: () => (best.includes(name) ? 0.9 : 0.3),
      onBallot: () => (at % 4 === 0 ? 'south' : 'north'),
      onTrace: { start: (_, self) => visitItems(`field/${Math.floor(at / agentsPerField)}/`, self) },
    }),
  );

  const steps: Crowd['steps'] = {
    async broadcast(user) {
      expectEqual('offers', (await user.broadcast(request, { waitMs })).length, count);
    },
    async coalition(user) {
      const parts = { a: survey.with('a'), b: survey.with('b'), c: survey.with('c') };
      const bids = countBids(user);
      const { workers } = await user
        .formCoalition({ goal: request, parts, timeoutMs: waitMs })
        .finally(bids.stop);
      expectEqual('bidders', bids.count, count);
      expectEqual('workers', Object.values(workers).sort().join(), best.toSorted().join());
    },
    async vote(user) {
      const voters = names.slice(0, votersMax);
      const question = { question: 'Which field is next?', options: ['north', 'south'], voters };
      const { outcome, ballots } = await user.decide({ ...question, rule: 'byzantine', timeoutMs: waitMs });
      expectEqual('outcome', outcome, 'north');
      expectEqual('ballots', Object.keys(ballots).length, voters.length);
    },
    async traces(user) {
      await user.traces.deposit('start');
      for (const endMs = Date.now() + 3 * waitMs; counts.finished < count && Date.now() < endMs;) {
        await sleep(100);
      }
      expectEqual('drones that finished', counts.finished, count);
      expectEqual('items', (await user.traces.sense('field/')).length, count * itemsPerAgent);
    },
  };
  return { agents, steps, counts };
}

/** Reads the number of timely bids from the report that a requester sends to its node when the bidding closes. */
function countBids({ agent }: Self) {
  const { tellNode } = agent;
  const bids = {
    count: 0,
    stop() {
      agent.tellNode = tellNode;
    },
  };

  agent.tellNode = (message) => {
    if (message.type === 'report_work' && message.step === 'bids') bids.count = Number(message.bidCount);
    return tellNode(message);
  };
  return bids;
}

function expectEqual(what: string, actual: unknown, expected: unknown): void {
  if (actual !== expected) throw new Error(`The ${what} should be ${expected}, not ${actual}.`);
}
