/** Runs every operation with every kind of agent. Importing this file gives the test its mesh. */
import { beforeAll, describe, expect, test } from 'vitest';
import { askOrRecall } from '../../../../apps/jobs/ask/index.ts';
import { openQueue } from '../../../../client/queue/index.ts';
import {
  type Agent,
  callForProposals,
  composeAnswer,
  connectSpace,
  createAgentKey,
  decide,
  defineAgent,
  defineSkill,
  formCoalition,
  openMemory,
  startAgents,
} from '../../../../client.ts';
import { ampmesh, useIntegrationMesh } from '../../../harness/integration-mesh.ts';
import { until } from '../../../harness/nodes.ts';
import { type KindName, skills, voterSkill } from './skills.ts';
import { type Kind, startKinds } from './start-kinds.ts';

export const world = useIntegrationMesh();
const { mesh, launch } = world;
export const names = Object.keys(skills) as KindName[];
export let observer: Agent;
export let started: Awaited<ReturnType<typeof startKinds>>;
let isHosted = false;
const commons = () => openMemory(observer, 'commons');
const slug = (name: KindName) => name.toLowerCase().replace(' ', '-');
/** A claim about each kind's skill. Only the knowledge graph has its number. */
const secretOf = (name: KindName) => `rule ${7_100 + names.indexOf(name)}`;
const claims = new Map<KindName, string>();

export const reasons = {
  a2a: 'The A2A protocol carries only tasks and messages. For other operations, an A2A agent can call the node’s [MCP endpoint](../assistants.md#connect-over-http).',
  recursion:
    'A YAML agent can ask other agents only [as part of its current job](../asking.md#how-a-team-answers), using that job’s budget. To prevent endless chains of jobs, a YAML agent cannot start a new job.',
  worker:
    'Each queue has its own format for tasks and results, so you must write a worker program for that format. Your worker can forward each task to an agent of any kind.',
  vote: 'The operation `ask` has the option `vote`, but the LLM agents then vote on their own answers. To supply the choices yourself, run `ampmesh decisions ask`.',
  coalition:
    'Only the TypeScript and Python libraries can form a coalition. Other kinds of agents can send a question with the operation `ask`, and the mesh forms a team to answer it.',
};

interface Row {
  readonly gaps?: Partial<Record<KindName, keyof typeof reasons>>;
  check(kind: Kind, name: KindName): Promise<void>;
}

function once<Value>(run: () => Promise<Value>): () => Promise<Value> {
  let result: Promise<Value> | undefined;
  return () => (result ??= run());
}

const oneVote = once(async () => {
  const flags = ['--who', voterSkill, '--count', '6', '--ballot-seconds', '60', '--certificate', 'vote.json'];
  const vote = launch([
    ...ampmesh,
    'decisions',
    'ask',
    'Release?',
    '--option',
    'yes',
    'no',
    ...flags,
    '--tier',
    'operational',
  ]);
  expect(await vote.ended).toMatchObject({
    code: 0,
    stdout: 'yes (by ballot)\n',
    stderr: expect.stringContaining('6 of 6 joined'),
  });
  expect((await launch([...ampmesh, 'certificate', 'verify', 'vote.json']).ended).code).toBe(0);
  // A majority vote ends early. Unanimity needs the ballot of every kind.
  const voters = names.map((name) => started.kinds[name].did);
  const { space } = await connectSpace(observer, voters, { goal: 'Release?', acceptMs: 60_000 });
  const asked = { question: 'Release?', options: ['yes', 'no'], voters, deadlineMs: 60_000 };
  return decide(observer, space.id, { ...asked, rule: 'unanimity' });
});

const oneCoalition = once(async () => {
  const to = names.map((name) => started.kinds[name].did);
  const parts = Object.values(skills).map((skill) => ({ skill, content: skill }));
  const team = await formCoalition(observer, { goal: 'A village fair', skills: parts, to, bidMs: 20_000 });
  return team.ended;
});

const noA2a = { A2A: 'a2a' } as const;
export const rows: Readonly<Record<string, Row>> = {
  'Be found by `ask`, and get the related claims': {
    async check({ signature }, name) {
      const result = await askOrRecall(observer, { query: skills[name], firstOfferMs: 30_000 });
      expect(composeAnswer(result).text).toMatch(new RegExp(`${signature}[^]*${secretOf(name)}`));
    },
  },
  'Bid for a task': {
    async check({ did, signature }, name) {
      const call = { to: [did], content: 'Go', skills: [skills[name]], leaseMs: 30_000, endMs: 60_000 };
      // Bidding always takes its whole time, so allow more only if a loaded machine needs it.
      for (let bidMs = 300; ; bidMs *= 2) {
        const end = await callForProposals(observer, { ...call, bidMs });
        if (end.kind === 'result' || bidMs > 10_000) {
          return expect(end).toMatchObject({
            winner: did,
            result: { content: expect.stringContaining(signature) },
          });
        }
      }
    },
  },
  'Join a coalition': {
    async check({ signature }) {
      expect(JSON.stringify([...(await oneCoalition()).results.values()])).toContain(signature);
    },
  },
  Vote: {
    async check({ did }) {
      const { outcome, certificate } = await oneVote();
      expect([outcome, JSON.stringify(certificate)]).toEqual([
        'yes',
        expect.stringContaining(`"voter":"${did}"`),
      ]);
    },
  },
  'Search the knowledge graph': {
    gaps: noA2a,
    async check({ perform }, name) {
      expect(await perform('search_memory', { query: skills[name] })).toContain(claims.get(name));
    },
  },
  'Write a claim': {
    gaps: noA2a,
    async check({ did, perform }) {
      await perform('add_memory', { text: 'Ice floats' });
      await until(async () => (await commons().query({ authors: [did] })).length === 1);
    },
  },
  'Support or dispute a claim': {
    gaps: noA2a,
    async check({ did, perform }, name) {
      for (const stance of ['support', 'dispute']) {
        const claim = await commons().claim({ type: 'fact', text: `Zinc melts (${stance} by ${name})` });
        await until(async () =>
          (await perform('search_memory', { query: `Zinc melts (${stance} by ${name})` })).includes(claim),
        );
        await perform('add_memory', { claim, stance });
        const stances = async () => (await commons().query({ ids: [claim] }))[0]!.attestations;
        await until(async () =>
          (await stances()).some((candidate) => candidate.author === did && candidate.stance === stance),
        );
      }
    },
  },
  'Leave and read traces': {
    gaps: noA2a,
    async check({ did, perform }, name) {
      const location = `fair/${slug(name)}`;
      await commons().deposit({
        location: `${location}/stall`,
        kind: 'crowded',
        amount: 1,
        halfLifeMs: 3_600_000,
      });
      await until(async () => (await perform('traces', { location, kind: 'visited' })).includes('crowded'));
      await until(async () => (await commons().sense(location)).some(({ authors }) => authors.includes(did)));
    },
  },
  'Add a task to a queue, and get its result': {
    gaps: noA2a,
    async check({ perform }) {
      expect(await perform('queue', { name: 'python-queue', add: 'hello', wait: 50 })).toContain('HELLO');
    },
  },
  'Serve a queue': {
    gaps: { YAML: 'worker', 'MCP assistant': 'worker', A2A: 'worker' },
    async check(_, name) {
      const queue = `${slug(name)}-queue`;
      const tasks = openQueue(observer, queue);
      expect(await tasks.result(await tasks.add('hello'))).toContain('HELLO');
    },
  },
  'Ask with the related claims and a budget': {
    gaps: { YAML: 'recursion' },
    async check({ perform }, name) {
      const ask = (calls: number) =>
        perform('ask', {
          question: `${skills.YAML} ${names.indexOf(name)}${calls}`,
          budget: { calls },
        }).catch(String);
      const [enough, tooLittle] = await Promise.all([ask(9), ask(0)]);
      expect(enough).toContain(secretOf('YAML'));
      expect(tooLittle).toMatch(/budget/);
      expect(tooLittle).not.toContain('by yaml');
    },
  },
  'Start a vote on given options': {
    gaps: { YAML: 'vote', Command: 'vote', 'MCP assistant': 'vote', A2A: 'vote' },
    async check({ perform }, name) {
      if (name === 'TypeScript' && !isHosted) expect((await oneVote()).outcome).toBe('yes');
      else expect(await perform('decide', { question: 'Release again?', who: voterSkill })).toContain('yes');
    },
  },
  'Form a coalition': {
    gaps: Object.fromEntries(
      names.filter((name) => name !== 'TypeScript' && name !== 'Python').map((name) => [name, 'coalition']),
    ),
    async check({ perform }, name) {
      if (name === 'TypeScript' && !isHosted) {
        return expect(await oneCoalition()).toMatchObject({ outcome: { kind: 'result' } });
      }
      const shout = defineSkill({ name: 'shout', description: 'Converts to capital letters' });
      const shouter = defineAgent({ name: 'shouter', skills: [shout.handle((text) => text.toUpperCase())] });
      const { agentUrl: url, agentToken: token } = mesh.nodes[0]!;
      const connect = async () => ({ nodes: [{ url, token }], key: await createAgentKey() });
      const [running] = await startAgents([shouter], { connect });
      expect(await perform('coalition', { text: 'tea' }).finally(running!.stop)).toContain('TEA');
    },
  },
};

/** With `replicaCount`, the common host runs all kinds but assistants and A2A agents, which run elsewhere. */
export function testOperations({ replicaCount }: { readonly replicaCount?: number } = {}): void {
  isHosted = replicaCount !== undefined;

  beforeAll(async () => {
    await mesh.startSome(2);
    world.carryJobs();
    observer = await mesh.host(0, 'observer', []);
    for (const name of names) {
      claims.set(name, await commons().claim({ type: 'fact', text: `${skills[name]}: ${secretOf(name)}` }));
    }
    started = await startKinds(world, observer, replicaCount);
  });

  describe.each(Object.entries(rows))('%s', (_, { gaps = {}, check }) => {
    test.concurrent.each(names.filter((name) => gaps[name] === undefined))('%s', (name) =>
      check(started.kinds[name], name),
    );
  });
}
