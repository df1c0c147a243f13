/** The copies of a YAML agent that the autoscaler starts take the work that waits at the first. They are real processes. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { runAutoscaler } from '../../../apps/launch/autoscaler/run-autoscaler.ts';
import { defineAgent, getDone, type RunningAgent, startAgents } from '../../../client.ts';
import { makeFolder } from '../../apps/sources/local-share.ts';
import { type ModelServer, startModelServer } from '../../harness/model-server.ts';
import { nodesInProcess, until } from '../../harness/nodes.ts';
import { range } from './scene.ts';

/** An agent whose work does not end before the file `go` exists. It appends each input to the file `begun`. */
interface HeldAgent {
  readonly fields: (folder: string) => Promise<object>;
  /** The inputs that one copy works on at once. */
  readonly placeCount: number;
}

const copyCount = 3;
/** An LLM agent starts 16 tasks, also if they then wait for its model. So the third copy needs more than 32. */
const inputs = range(36, (at) => `tape-${at}`);
const terms = { timeoutMs: 300_000 };
const mesh = nodesInProcess();
let user: RunningAgent;

const command: HeldAgent = {
  placeCount: 4,
  fields: async (folder) => ({
    run: [
      'sh',
      '-c',
      `cd '${folder}'; grep -o 'tape-[0-9]*' | head -1 >> begun; until test -e go; do sleep 1; done; echo text`,
    ],
  }),
};

const llmAgent: HeldAgent = {
  placeCount: 1,
  async fields(folder) {
    async function held({ text }: { readonly text: string }) {
      writeFileSync(join(folder, 'begun'), `${text.match(/tape-\d+/)}\n`, { flag: 'a' });
      await until(() => existsSync(join(folder, 'go')));
      return { text: 'text' };
    }
    const server: ModelServer = await startModelServer({ scripts: { held } });
    onTestFinished(() => server.stop());
    return { model: { url: server.url, name: 'held' } };
  },
};

const ways = {
  tasks: (capability: string) =>
    Promise.all(
      inputs.map((input) => getDone(user.agent, { capability }, input, { deadlineMs: terms.timeoutMs })),
    ),
  calls: (description: string) => Promise.all(inputs.map((input) => user.call(description, input, terms))),
  parts: (description: string) =>
    user.formCoalition({
      goal: 'Work off the tapes',
      parts: Object.fromEntries(inputs.map((input) => [input, { description, input }])),
      ...terms,
    }),
};

beforeAll(async () => {
  vi.stubEnv('AMPMESH_HOME', join(mesh.folder, 'home'));
  const { agentUrl: url, agentToken: token } = await mesh.start();
  user = (await startAgents([defineAgent({ name: 'user' })], { nodes: [{ url, token }] }))[0]!;
});

afterAll(async () => {
  await user?.stop();
  await mesh.stop();
});

function serve(folder: string): void {
  const { agentUrl, httpUrl, agentToken: token } = mesh.nodes[0]!;
  const stop = new AbortController();
  const nodes = [{ agentUrl, httpUrl, token, name: 'n0' }];
  const serving = runAutoscaler({ folder, nodes, signal: stop.signal, note: () => undefined });
  onTestFinished(() => {
    stop.abort();
    return serving;
  });
}

test.each([
  { kind: 'a command', agent: command, way: 'tasks', can: 'Transcribes recorded speech' },
  { kind: 'a command', agent: command, way: 'parts', can: 'Restores damaged photographs' },
  { kind: 'an LLM agent', agent: llmAgent, way: 'calls', can: 'Writes poems and sonnets' },
] as const)(
  'added copies of $kind fill their places with waiting $way',
  { timeout: 240_000 },
  async ({ agent, way, can }) => {
    const folder = makeFolder({ begun: '' });
    const file = { can, ...(await agent.fields(folder)), serve: { min: 1, max: copyCount } };
    mkdirSync(join(folder, 'agents'));
    writeFileSync(join(folder, 'agents', `${way}.yaml`), JSON.stringify(file));
    serve(join(folder, 'agents'));
    onTestFinished(() => writeFileSync(join(folder, 'go'), ''));

    const listBegun = () => readFileSync(join(folder, 'begun'), 'utf8').match(/tape-\d+/g) ?? [];
    async function countCopies(): Promise<number> {
      const [found] = await user.agent.discover(can, { eachInstance: true, similarityMin: 0.8 });
      return found!.hits.length;
    }

    await until(async () => (await countCopies()) === 1);
    const ending = ways[way](can);
    await until(async () => (await countCopies()) === copyCount);
    await expect.poll(() => listBegun().length, { timeout: 5_000 }).toBe(copyCount * agent.placeCount);

    writeFileSync(join(folder, 'go'), '');
    await ending;
    expect(listBegun().toSorted()).toEqual(inputs.toSorted());
  },
);
