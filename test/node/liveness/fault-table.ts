/** What each public operation does when one machine is lost. docs/guarantees.md has the rule and its exceptions. */
import {
  callForProposals,
  callTool,
  fanOut,
  getDone,
  type Queue,
  requestTask,
  runFlow,
  type Self,
} from '../../../client.ts';
import { capability, commonTask, type Scene, skills, topic } from './scene.ts';

export interface Row {
  readonly operation: string;
  /** The role of the lost machine. */
  readonly victim: string;
  /** `equal` to the result without that machine, or a reply that `names` it. */
  readonly result: 'equal' | 'names' | 'equal, or names if started';
  /** A lease or a verdict that must pass first, if the victim has begun the work. */
  readonly leaseMs?: number;
  run(scene: Scene): Promise<unknown>;
}

const timeoutMs = 30_000;
/** Enough at once that the victim gets some. */
const four = (run: (at: number) => Promise<unknown>) => Promise.all([0, 1, 2, 3].map(run));

async function vote({ self }: Scene, rule: 'majority' | 'byzantine' | 'unanimity', last = 'favourite') {
  const voters = ['member1', 'member2', 'member3', last];
  const { outcome, silentMachines } = await self.decide({
    question: 'Go?',
    options: ['yes', 'no'],
    voters,
    rule,
  });
  if (outcome === 'undecided') throw new Error(`Undecided without ${silentMachines}`);
  return outcome;
}

async function form({ self }: Scene, skill: typeof skills.part, keys: readonly string[]) {
  const parts = Object.fromEntries(keys.map((key) => [key, skill.with(crypto.randomUUID())]));
  return (await self.formCoalition({ goal: 'Weigh', parts })).results;
}

const contract = ({ self, bidders }: Scene) =>
  callForProposals(self.agent, {
    to: bidders,
    content: 'parcel',
    skills: [skills.part.description],
    bidMs: 1_000,
    leaseMs: 5_000,
    endMs: timeoutMs,
  });

async function runStep({ self }: Scene, terms: { readonly who: string; readonly does?: string }) {
  const step = { ask: crypto.randomUUID(), with: [], timeout: `${timeoutMs / 1_000}s`, ...terms };
  return (await runFlow(self.agent, { steps: { step } })).output;
}

async function askTranslators({ self, translators }: Scene) {
  const asked = await fanOut(self.agent, commonTask, translators, { deadlineMs: timeoutMs });
  const { hasQuorum, results, silentMachines } = await asked.done;
  if (!hasQuorum) throw new Error(`Incomplete without ${silentMachines}`);
  return results.length;
}

const runTask = async (queue: Queue, value: number) => queue.result(await queue.add(value));

const rowsByMethod = {
  call: [
    {
      operation: 'Idempotent call',
      victim: 'A replica',
      result: 'equal',
      run: ({ self }) => four(() => self.call(skills.read, '')),
    },
    {
      operation: 'Other call',
      victim: 'A replica',
      result: 'equal, or names if started',
      run: ({ self }) => four(() => self.call(skills.write, crypto.randomUUID())),
    },
    {
      operation: 'Call',
      victim: 'The only provider',
      result: 'names',
      run: ({ self }) => self.call(skills.only, crypto.randomUUID(), { timeoutMs }),
    },
    {
      operation: 'Call by name',
      victim: 'That agent',
      result: 'names',
      run: ({ self }) => self.call(skills.only, crypto.randomUUID(), { to: 'favourite', timeoutMs }),
    },
    {
      operation: 'Call with a key',
      victim: 'A replica, and a keeper or their leader',
      result: 'equal',
      leaseMs: 5_000,
      run: ({ self }) => four((at) => self.call(skills.keyed, '', { key: `k${at}` })),
    },
  ],
  stream: [
    {
      operation: 'Idempotent stream, before its first item',
      victim: 'A replica',
      result: 'equal',
      run: ({ self }) => four(() => Array.fromAsync(self.stream(skills.items, ''))),
    },
  ],
  submit: [
    {
      operation: '`submit`',
      victim: 'A keeper or their leader',
      result: 'equal',
      run: async ({ self }) => typeof (await self.submit(skills.keyed, '', { key: 'submitted' })),
    },
  ],
  formCoalition: [
    {
      operation: 'Coalition of idempotent parts',
      victim: 'The winner',
      result: 'equal',
      run: (scene) => form(scene, skills.part, ['a']),
    },
    {
      operation: 'Coalition of idempotent parts',
      victim: 'One of several members',
      result: 'equal',
      run: (scene) => form(scene, skills.part, ['a', 'b', 'c', 'd', 'e', 'f']),
    },
    {
      operation: 'Coalition of idempotent parts',
      victim: 'A replica of the only bidder',
      result: 'equal',
      run: (scene) => form(scene, skills.read, ['a']),
    },
    {
      operation: 'Other coalition',
      victim: 'One of several members',
      result: 'equal',
      leaseMs: 20_000,
      run: (scene) => form(scene, skills.action, ['a', 'b', 'c', 'd', 'e', 'f']),
    },
    {
      operation: 'Coalition',
      victim: 'The only bidder',
      result: 'names',
      run: (scene) => form(scene, skills.only, ['a']),
    },
  ],
  decide: [
    {
      operation: 'Majority vote',
      victim: 'A voter that cannot change it',
      result: 'equal',
      run: (scene) => vote(scene, 'majority'),
    },
    {
      operation: 'BFT vote',
      victim: 'One of four voters',
      result: 'equal',
      run: (scene) => vote(scene, 'byzantine'),
    },
    {
      operation: 'Unanimous vote',
      victim: "A voter's replica",
      result: 'equal',
      run: (scene) => four(() => vote(scene, 'unanimity', 'pool')),
    },
    {
      operation: 'Unanimous vote',
      victim: 'A voter',
      result: 'names',
      run: (scene) => vote(scene, 'unanimity'),
    },
  ],
  find: [
    {
      operation: '`find`',
      victim: 'A provider',
      result: 'equal',
      run: async ({ self }) => listMembers(await self.find(skills.part.name)),
    },
  ],
  broadcast: [
    {
      operation: '`broadcast`',
      victim: 'A listener',
      result: 'equal',
      run: async ({ self }) => listMembers(await self.broadcast(skills.part.description)),
    },
  ],
  publish: [
    {
      operation: '`publish`',
      victim: 'A subscriber',
      result: 'equal',
      run: (scene) => scene.reachMembers((id) => scene.self.publish(topic, id)),
    },
  ],
  graph: [
    {
      operation: 'Claim',
      victim: 'A holder of the graph',
      result: 'equal',
      run: (scene) => scene.reachMembers((id) => scene.self.graph.claim(id)),
    },
  ],
  traces: [
    {
      operation: 'Trace',
      victim: 'A holder of the traces',
      result: 'equal',
      run: (scene) => scene.reachMembers((id) => scene.self.traces.deposit(`seen/${id}`)),
    },
  ],
  agent: [
    {
      operation: 'Queue task',
      victim: 'A worker, and a keeper or their leader',
      result: 'equal',
      leaseMs: 30_000,
      run: ({ queue }) => four((at) => runTask(queue, at)),
    },
    {
      operation: '`callForProposals`',
      victim: 'The winner',
      result: 'equal',
      leaseMs: 5_000,
      run: async (scene) => JSON.stringify(await contract(scene)).includes('"finished"'),
    },
    {
      operation: '`getDone`',
      victim: 'A worker',
      result: 'equal',
      leaseMs: 20_000,
      run: ({ self }) =>
        four(async () => (await getDone(self.agent, { capability }, crypto.randomUUID())).content),
    },
    {
      operation: '`requestTask`',
      victim: 'That agent',
      result: 'names',
      run: async ({ self, translators: [lost] }) =>
        (await requestTask(self.agent, lost, crypto.randomUUID(), { deadlineMs: timeoutMs })).content,
    },
    { operation: '`fanOut` without a quorum', victim: 'A worker', result: 'names', run: askTranslators },
    {
      operation: '`callTool`',
      victim: "The tool's server",
      result: 'names',
      run: ({ self }) => callTool(self.agent, 'favourite/only', { text: crypto.randomUUID() }),
    },
    {
      operation: 'Workflow step',
      victim: 'A worker',
      result: 'equal',
      leaseMs: 20_000,
      run: (scene) => four(() => runStep(scene, { who: capability })),
    },
    {
      operation: 'Workflow step with a side effect',
      victim: 'Its worker',
      result: 'names',
      run: (scene) => runStep(scene, { who: scene.translators[0], does: 'publish' }),
    },
  ],
  sources: 'sources.test.ts',
  think: 'crashes of thinkers and requesters: test/client/llm/deadlines.test.ts',
  llm: 'the router of shared models, in real time: test/node/model-sharing/models.system.test.ts',
  rate: 'asks only its own node',
  tool: 'is a call',
  approval: 'waits at its own node, or is a step',
  askUser: 'has its own table of faults, in test/client/requests',
  modelClient: 'sends its requests as `llm` does',
  step: 'is part of a call with a key',
  streamStep: 'is a step',
  map: 'makes calls',
  fetch: 'is a step',
  sleep: 'local',
  log: 'local',
  measure: 'local',
  count: 'local',
  sample: 'local',
  name: 'local',
  did: 'local',
  signal: 'local',
  // A new member of `Self` does not compile until it has rows here, or a reason why it needs none.
} satisfies Record<keyof Self, readonly Row[] | string>;

export const rows = Object.values<readonly Row[] | string>(rowsByMethod).flatMap((own) =>
  typeof own === 'string' ? [] : own,
);

function listMembers(agents: readonly { readonly name: string }[]): string[] {
  return agents.flatMap(({ name }) => (name.startsWith('member') ? name : [])).sort();
}
