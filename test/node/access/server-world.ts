/**
 * Three trusted machines do their work in the simulator, beside a fourth whose node ignores its own limits. Every
 * text of the three has the marker `OSPREY`, and every text of the fourth has `CUCKOO`.
 */
import { serveDocuments } from '../../../apps/documents/client/index.ts';
import { describeOwner } from '../../../apps/documents/host/announce-summary.ts';
import { connectSources } from '../../../apps/sources/client/index.ts';
import {
  type AgentDefinition,
  connectAgent,
  createAgentKey,
  defineAgent,
  defineSkill,
  type RunningAgent,
  startAgents,
} from '../../../client.ts';
import { answerAnyApproval, listCallApprovals } from '../../../node/runtime/all-approvals.ts';
import {
  createMeshPeer,
  type MeshPeerComponents,
  type MeshPeerInit,
} from '../../../node/runtime/mesh-peer.ts';
import type { NodeId } from '../../../protocol/brand.ts';
import { documentsCapability, documentsTag } from '../../../protocol/own-marks.ts';
import { keeperBuckets } from '../../../protocol/raft/index.ts';
import { toCoverage } from '../../../protocol/sources/index.ts';
import type { PeerWorld } from '../../../sim/peers/peer-world.ts';
import { addressOfPlace } from '../../../sim/programs/virtual-network.ts';
import { runVirtually } from '../../../testing/virtual-world.ts';

export const fourth = 3;
export const pass = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
export const stamp = defineSkill({ name: 'stamp', description: 'Stamps a form' });
export const pay = defineSkill({
  name: 'pay',
  description: 'Pays a salary',
  state: { name: 'salaries', initial: {} },
});

/** What the fourth machine is told, as if it had guessed it. */
export interface Scene {
  readonly world: PeerWorld;
  readonly clerk: RunningAgent;
  readonly approval: string;
  readonly claim: string;
}

export interface ServerWorldInit {
  readonly seed: number;
  readonly role: 'absent' | 'serve-only' | 'trusted';
  readonly index?: 'dht' | undefined;
  act(scene: Scene): Promise<void>;
}

export async function startOn(place: number, definition: AgentDefinition): Promise<RunningAgent> {
  const [agent] = await startAgents([defineAgent(definition)], {
    stateKey: await createAgentKey(),
    connect: async () => ({ key: await createAgentKey(), nodes: [addressOfPlace(place)] }),
    onWarning: () => undefined,
    onError: () => undefined,
  });
  return agent!;
}

export async function shareLine(place: number, text: string): Promise<void> {
  const capabilities = [
    describeOwner({ hasRecords: true, audience: undefined }, '1', true),
    { capability: `${documentsCapability.capability}-0`, text, tags: [documentsTag] },
  ];
  serveDocuments(await connectAgent({ nodes: [addressOfPlace(place)], name: 'log', capabilities }), {
    share: 'passages',
    version: () => '1',
    search: async () => [],
    records: async () => ({ records: [{ text }], coverage: toCoverage([{ name: 'app.log' }], []) }),
  });
}

/** Returns what the three machines have experienced, and all bytes that the fourth has received. */
export function runServerWorld(init: ServerWorldInit) {
  const received: string[] = [];
  let operator: NodeId | undefined;

  function createPeer(components: MeshPeerComponents, given: MeshPeerInit) {
    const { transport } = components;
    operator ??= transport.self;
    const peer = createMeshPeer(components, { ...given, operators: [operator] });
    if (given.nodeName !== `n${fourth}`) return peer;

    peer.servers.set = () => undefined;
    peer.tokens.people.ownerOfPersonal = () => undefined;
    const start = transport.start.bind(transport);
    transport.start = (listener) =>
      start((event) => {
        if ('bytes' in event) received.push(Buffer.from(event.bytes).toString());
        listener(event);
      });
    return peer;
  }

  const { seed, index } = init;
  return runVirtually(
    { seed, nodes: 4, timeLimitMs: 1e7, peers: { createPeer }, ...(index && { index }) },
    async ({ world }) => ({
      ...(await work(world, init)),
      received,
    }),
  );
}

async function work(world: PeerWorld, { role, act }: ServerWorldInit) {
  const members = [0, 1, 2].map((place) => world.boot(place));
  const office = members[0]!;
  const { node } = world.places[fourth]!;
  await shareLine(1, 'req-1 OSPREY line from before the server');
  await pass(5_000);
  if (role === 'serve-only') {
    office.tokens.changeNames([office.tokens.people.planServer(node, { name: 'n3', labels: [] })]);
  }
  await pass(2_000);
  if (role !== 'absent') {
    world.boot(fourth);
    await shareLine(fourth, 'req-1 own line');
  }

  const heard: string[] = [];
  const clerk = await startOn(1, {
    name: 'clerk',
    skills: [
      stamp.handle((text) => {
        heard.push(text);
        return 'OSPREY stamp';
      }),
      pay.handle(async (text, self) => String((await self.approval(text)).isApproved)),
    ],
    onBallot: () => 'no',
  });
  const user = await startOn(0, { name: 'user', onBallot: () => 'no' });
  for (const { agent } of [clerk, user]) {
    agent.on('message', ({ name, type }) => void (['user', 'clerk'].includes(name!) || heard.push(type)));
  }
  await shareLine(2, 'req-1 OSPREY line');
  await pass(10_000);

  const claim = await user.graph.claim('OSPREY is the code');
  await user.traces.deposit('OSPREY/door');
  await user.agent.queue('chores').add('OSPREY chore');
  const payment = user.call(pay, 'OSPREY salary', { key: 'ines', timeoutMs: 1e6 }).catch(String);
  await pass(10_000);
  const listed = await listCallApprovals(office);
  const approval = listed.ok ? listed.value[0]!.id : '';

  await Promise.all([role !== 'absent' && act({ world, clerk, approval, claim }), pass(90_000)]);

  await user.broadcast('Stamps a form for OSPREY');
  await answerAnyApproval(office, approval, { verdict: 'deny' });
  const vote = await user.decide({
    question: 'OSPREY?',
    options: ['yes', 'no'],
    voters: [user, clerk],
    rule: 'byzantine',
  });
  const { records } = await connectSources(user.agent).lookup({ identifiers: ['req-1'] });
  const seen = {
    stamps: await Promise.all(
      Array.from({ length: 12 }, () => user.call(stamp, 'OSPREY form').catch(String)),
    ),
    heard,
    payment: await Promise.race([payment, pass(10_000)]),
    graph: (await user.graph.query()).map(({ text, dispute }) => [text, dispute]),
    traces: (await user.traces.sense('CUCKOO')).length,
    isInCommittee: JSON.stringify(vote.certificate).includes(node),
    agents: (await user.agent.listAgents()).filter(({ name }) => name.includes('CUCKOO')).length,
    buckets: listMarkedBuckets(world),
    // A service that refuses a malformed packet has still been reached by it.
    reached: members
      .flatMap(({ ignoredCounts }) => [...ignoredCounts.keys()])
      .filter((key) =>
        /^(memory|evidence|consensus|dead-letters|keepers) (AMP-|unreadable)|unknown-machine/.test(key),
      ),
  };
  return { seen, outcome: vote.outcome, lines: records.map(({ text }) => text).sort() };
}

const workBuckets = [
  'mail',
  'dead',
  'entries',
  'members',
  'decisions',
  'approvals',
  'events',
  'frame',
  'erasable/claim-text-1',
  ...Object.values(keeperBuckets),
];

function listMarkedBuckets(world: PeerWorld): string[] {
  return workBuckets.filter((bucket) => [0, 1, 2].some((place) => world.isOnDisk(place, bucket, 'CUCKOO')));
}
