/**
 * Whether `ask` learns whom to take: 200 jobs of five kinds in a week of virtual time, on a full peer. Six agents offer
 * alike for each job, the choice is `ask`'s own, and the asker rates the answer good or bad.
 */
import { keepProven } from '../../client/job/index.ts';
import type { VectorSource } from '../../discovery/vector-source.ts';
import { openWordVectors } from '../../node/adapters/embedders/index.ts';
import { createMeshPeer } from '../../node/runtime/mesh-peer.ts';
import { createMessageId } from '../../protocol/message-id.ts';
import { createRandom } from '../../sim/clock/random.ts';
import { PeerWorld } from '../../sim/peers/index.ts';
import { meanOf } from '../../sim/scenario/statistics.ts';
import { atLeast, type BenchReport, describeMachine } from './report.ts';

/** Chances of a good answer, dealt to the six agents anew for each kind. Fixed before the first run. */
const spreads = {
  wide: [0.1, 0.26, 0.42, 0.58, 0.74, 0.9],
  narrow: [0.4, 0.48, 0.56, 0.64, 0.72, 0.8],
  'one-expert': [0.4, 0.4, 0.4, 0.4, 0.4, 0.9],
} as const;
/** Nobody tells the node the kind of a job: it goes by these words. */
const kinds = [
  ['Translate this contract into French', 'Translate the contract to French, please'],
  ['Find out why the database query is slow', 'Why is this database query so slow?'],
  ['Draw a chart of the monthly sales', 'Chart our sales per month'],
  ['Plan a trip with flights and hotels', 'Find flights and a hotel for my trip'],
  ['Suggest a vegetarian dinner recipe', 'A recipe for a vegetarian dinner'],
] as const;
/** Nothing was chosen on the seeds from here on. */
const firstSeed = 101;
const jobCount = 200;
/** In between the node is off: a week of its idle timers would cost minutes, and what it learned must last on disk. */
const jobsAtATime = 20;
const weekMs = 7 * 24 * 3_600_000;

export async function runExperienceBench(seedCount = 30): Promise<BenchReport> {
  const vectors = openWordVectors();
  const figures: Record<string, number> = {};
  for (const [name, skills] of Object.entries(spreads)) {
    const weeks: number[] = [];
    for (let seed = firstSeed; seed < firstSeed + seedCount; seed++)
      weeks.push(await runWeek(vectors, skills, seed));
    const [random, knowing] = [meanOf(skills), Math.max(...skills)];
    const closed = weeks.map((learned) => (learned - random) / (knowing - random));
    const variance = meanOf(closed.map((one) => (one - meanOf(closed)) ** 2));
    const found = {
      random,
      learned: meanOf(weeks),
      knowing,
      gapClosed: meanOf(closed),
      'gapClosed.standardError': Math.sqrt(variance / Math.max(1, seedCount - 1)),
      'gapClosed.worst': Math.min(...closed),
    };
    for (const [figure, value] of Object.entries(found)) figures[`${name}.${figure}`] = value;
  }
  const goals = Object.keys(spreads).map((name) =>
    atLeast(`${name}.gapClosed`, figures[`${name}.gapClosed`]!, 0.5),
  );
  return { bench: 'experience', machine: describeMachine(), figures, goals };
}

/** The mean skill of those who were taken, from the first job on. */
async function runWeek(vectors: VectorSource, skills: readonly number[], seed: number): Promise<number> {
  const random = createRandom(seed);
  const world = new PeerWorld({
    seed,
    peerCount: 1,
    link: { latency: { kind: 'uniform', minMs: 1, maxMs: 2 }, lossShare: 0 },
    createPeer: (components, init) => createMeshPeer({ ...components, vectors }, init),
  });
  let peer = world.boot(0);
  const secrets = new Map<string, string | undefined>();
  const newId = () =>
    createMessageId(world.kernel.nowMs(), {
      bytes: (count) => Uint8Array.from({ length: count }, () => random() * 256),
    });

  function join(name: string) {
    const attached = peer.local.attachHosted(name, secrets.get(name));
    if (!attached.ok) throw new Error(attached.refusal.message);
    const { agent, resume } = attached.value;
    secrets.set(name, resume ?? secrets.get(name));
    let found = { items: [] };
    function hear(text: string, mailId?: string): void {
      const message = JSON.parse(text);
      if (message.type === 'error') throw new Error(text);
      if (message.type === 'found') found = message;
      if (mailId !== undefined)
        world.kernel.schedule(world.kernel.nowMs() + 1, () =>
          peer.agents.acknowledge(agent, [mailId], 'delivered'),
        );
    }
    function say(message: object): void {
      peer.agents.receive(agent, JSON.stringify(message));
      world.kernel.runFor(10);
    }
    async function query(what: string, text?: string, filter?: object) {
      say({ type: 'query', request: 'q', what, text, filter });
      return found;
    }
    peer.agents.connect(agent, { send: hear, supersede: () => undefined }, {});
    return { agent: agent.did, say, query };
  }

  let asker = join('asker');
  const joinWorkers = () =>
    skills.map((_, at) => ({
      ...join(`worker-${at}`),
      at,
      confidence: 0.9,
      provides: [],
      suffices: true,
    }));
  let offers = joinWorkers();
  const dealt = kinds.map(() =>
    skills.map((skill) => ({ skill, lot: random() })).sort((a, b) => a.lot - b.lot),
  );
  const taken: number[] = [];
  for (let job = 0; job < jobCount; job++) {
    if (job > 0 && job % jobsAtATime === 0) {
      world.crash(0);
      world.kernel.runFor(Math.round(weekMs / (jobCount / jobsAtATime - 1)));
      peer = world.boot(0);
      [asker, offers] = [join('asker'), joinWorkers()];
    }
    const kind = job % kinds.length;
    const goal = kinds[kind]![Math.floor(random() * 2)]!;
    const worker = (await keepProven(asker, goal, offers))[0]!;
    const { skill } = dealt[kind]![worker.at]!;
    const [space, invitation, proposal] = [newId(), newId(), newId()];
    asker.say({ type: 'invite', id: invitation, to: worker.agent, space, goal });
    worker.say({ type: 'accept', to: asker.agent, space, invitation });
    asker.say({
      type: 'broadcast',
      space,
      query: goal,
      requirements: [{ id: 'answer', text: 'the answer' }],
    });
    worker.say({ type: 'proposal', id: proposal, space, content: 'an answer', meets: ['answer'] });
    asker.say({ type: 'review', space, of: proposal, verdict: 'accept' });
    asker.say({ type: 'dissolve', space, reason: 'complete' });
    asker.say({ type: 'judge', task: space, agent: worker.agent, score: random() < skill ? 1 : 0 });
    taken.push(skill);
  }
  return meanOf(taken);
}
