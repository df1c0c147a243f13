/** Five machines, of which one has every role at once: replica, worker, top bidder, voter, only provider and keeper. */
import {
  connectAgent,
  createAgentKey,
  defineAgent,
  defineSkill,
  defineTopic,
  type RunningAgent,
  serveWork,
} from '../../../client.ts';
import type { Did } from '../../../protocol/brand.ts';
import type { TestMesh } from '../../../testing/index.ts';

export const skills = {
  read: defineSkill({ name: 'read', description: 'Reads a meter', readOnly: true }),
  write: defineSkill({ name: 'write', description: 'Books a payment' }),
  only: defineSkill({ name: 'only', description: 'Opens the gate' }),
  part: defineSkill({ name: 'part', description: 'Weighs a parcel', readOnly: true }),
  action: defineSkill({ name: 'action', description: 'Sends an invoice' }),
  items: defineSkill({ name: 'items', description: 'Lists the trains', readOnly: true, stream: true }),
  keyed: defineSkill({ name: 'keyed', description: 'Counts visits', state: { name: 'visits', initial: {} } }),
};
export const topic = defineTopic('news');
export const capability = 'Translates poems into French';
/** Every translator gets this task, so it does not count as a repeated effect. */
export const commonTask = 'Ode to Joy';
export const nodeCount = 5;
export const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

export type Scene = Awaited<ReturnType<typeof startScene>>;

/** The numbers of the keepers' nodes. The founder comes first, and leads until a fault. */
export async function readKeepers({ agent }: Pick<RunningAgent, 'agent'>) {
  const { items } = await agent.askNode({ type: 'queue', do: 'keepers' });
  const keepers = items as { name: string }[];
  const toIndex = ({ name }: { name: string }) => Number(name.slice(1));
  return { all: keepers.map(toIndex).sort(), leader: toIndex(keepers[0]!) };
}

export async function startScene(mesh: TestMesh, role: 'leader' | 'follower') {
  await mesh.user.agent.queue('first').add(0);
  await mesh.sleep(5_000);
  const { leader } = await readKeepers(mesh.user);
  const victim = role === 'leader' ? leader : (leader + 1) % nodeCount;
  const others = [...Array(nodeCount).keys()].filter((node) => node !== victim);

  /** The inputs of all work that is not idempotent, each time that it starts. */
  const effects: string[] = [];
  const received: string[] = [];
  const translators = new Map<number, Did>();
  const work = () => pause(1_000).then(() => 'finished');
  const onBallot = () => pause(1_000).then(() => 'yes');
  function act(input: unknown): Promise<string> {
    effects.push(String(input));
    return work();
  }

  const defineMember = (name: string, bid: number) =>
    defineAgent({
      name,
      skills: [
        skills.part.handle(work),
        skills.action.handle(act),
        ...(name === 'favourite' ? [skills.only.handle(act)] : []),
      ],
      onBid: () => bid,
      onBallot,
      topics: [topic.handle((id) => void received.push(`${name} ${id}`))],
      onClaim: ({ text }) => void received.push(`${name} ${text}`),
      onTrace: { 'seen/': ({ location }) => void received.push(`${name} ${location.slice('seen/'.length)}`) },
    });
  const pool = defineAgent({
    name: 'pool',
    onBallot,
    skills: [
      skills.read.handle(work),
      skills.write.handle(act),
      skills.keyed.handle(work, { concurrency: 3 }),
      skills.items.handle(async function* () {
        yield await work();
      }),
    ],
    onStart: ({ agent }) =>
      void agent.queue('tasks').serve(work, { concurrency: 2, onProblem: () => undefined }),
  });
  const defineTranslatorHost = (node: number) =>
    defineAgent({
      name: `host${node}`,
      async onStart() {
        const init = { nodes: [mesh.addresses[node]!], key: await createAgentKey(), reconnectMs: Infinity };
        const agent = await connectAgent({
          ...init,
          name: `translator${node}`,
          capabilities: [{ text: capability }],
        });
        translators.set(node, agent.did);
        serveWork(agent, { work: ({ content }) => (content === commonTask ? work() : act(content)) });
      },
    });

  const [[self], members] = await Promise.all([
    mesh.startOn(others[0]!, defineAgent({ name: 'asker' })),
    Promise.all([
      mesh.startOn(victim, defineMember('favourite', 0.9)),
      ...[1, 2, 3].map((at) => mesh.startOn(others[at]!, defineMember(`member${at}`, 0.5))),
    ]),
    mesh.deploy(pool, { replicas: [victim, others[1]!] }),
    ...[victim, others[2]!].map((node) => mesh.startOn(node, defineTranslatorHost(node))),
  ]);
  await mesh.sleep(3_000);
  // A caller that knows the worker's process sends without asking first.
  await self.call(skills.only, 'warm-up');

  return {
    self,
    victim,
    others,
    effects,
    translators: [translators.get(victim)!, translators.get(others[2]!)!] as const,
    bidders: members.map(([{ did }]) => did),
    queue: self.agent.queue('tasks'),
    async reachMembers(send: (id: string) => Promise<unknown>): Promise<boolean> {
      const id = crypto.randomUUID();
      await send(id);
      return mesh.until(() => [1, 2, 3].every((at) => received.includes(`member${at} ${id}`)));
    },
  };
}
