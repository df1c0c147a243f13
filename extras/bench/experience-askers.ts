/**
 * Two requesters for `bench experience`: one runs on a full peer, the other uses only the team history and is 100 times
 * faster.
 */
import { keepProven } from '../../apps/jobs/job/index.ts';
import { GradeBook } from '../../discovery/learning/grade-book.ts';
import type { VectorSource } from '../../discovery/vector-source.ts';
import { createMeshPeer } from '../../node/runtime/mesh-peer.ts';
import { createMessageId } from '../../protocol/message-id.ts';
import { chooseAgents } from '../../protocol/selection/index.ts';
import { createRandom } from '../../sim/clock/random.ts';
import { PeerWorld } from '../../sim/peers/index.ts';

export interface LearningAsker {
  /** Choose a worker as `ask` does, and rate its answer. Resolves with the worker's number. */
  ask(goal: string, scoreOf: (worker: number) => number): Promise<number>;
  rest(ms: number): void;
}

const alike = { confidence: 0.9, provides: [], suffices: true } as const;
/** Virtual time that a job takes on the peer: eight messages. */
const jobMs = 80;

/**
 * A requester on a full peer, which does not know the job kinds. The peer stops during rests, so it must persist what
 * it learned.
 */
export function createPeerAsker(vectors: VectorSource, workerCount: number, seed: number): LearningAsker {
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
    Array.from({ length: workerCount }, (_, at) => ({
      ...join(`worker-${at}`),
      name: `worker-${at}`,
      at,
      ...alike,
    }));
  let offers = joinWorkers();
  return {
    async ask(goal, scoreOf) {
      const worker = (await keepProven(asker, { query: goal }, offers))[0]!;
      const score = scoreOf(worker.at);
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
      asker.say({ type: 'judge', task: space, agent: worker.agent, score });
      return worker.at;
    },
    rest(ms) {
      world.crash(0);
      world.kernel.runFor(ms);
      peer = world.boot(0);
      [asker, offers] = [join('asker'), joinWorkers()];
    },
  };
}

export function createBookAsker(vectors: VectorSource, workerCount: number): LearningAsker {
  const book = new GradeBook();
  const bids = Array.from({ length: workerCount }, (_, at) => ({
    ...{ name: `worker-${at}`, match: alike.confidence },
    ...{ price: 0, load: 0, reads: 0 },
  }));
  const agents = bids.map(({ name }) => ({ id: name }));
  let nowMs = 0;
  return {
    async ask(request, scoreOf) {
      const topic = vectors.quantize(vectors.embed(request));
      const { qualities, listJudged } = book.assess(agents, topic, nowMs);
      const [at] = chooseAgents({ request, bids, qualities, listJudged }).order as [number];
      const score = scoreOf(at);
      nowMs += jobMs;
      book.add(
        { source: 'rating', at: nowMs, rater: 'asker', node: '', topic: () => topic, subject: undefined },
        { source: 'rating', score, members: [{ agent: agents[at]!.id, skills: [], score }] },
      );
      return at;
    },
    rest(ms) {
      nowMs += ms;
    },
  };
}
