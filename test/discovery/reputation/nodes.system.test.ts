/** Checks and ratings on a real node, beside a real node of 0.13.0. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import * as today from '../../../client.ts';
import { ampmesh } from '../../harness/integration-mesh.ts';
import { nodesAsProcesses } from '../../harness/nodes.ts';
import { unpackRelease } from '../../package/unpack-release.ts';

const mesh = nodesAsProcesses();
const oldNode = 0;
const newNode = 1;
const running: today.RunningAgent[] = [];
let released: typeof today;
let rater: today.RunningAgent;

const skillOf = (name: string) =>
  today.defineSkill({ name, description: `Can ${name} a text`, readOnly: true });
const order = (name: string) => ({ goal: `Please ${name}`, parts: { text: skillOf(name).with('') } });
const isTerse = (text: string) => text === 'terse';

async function start(client: typeof today, node: number, definition: today.AgentDefinition) {
  const { agentUrl: url, agentToken: token } = mesh.nodes[node]!;
  const connect = async () => ({ key: await client.createAgentKey(), nodes: [{ url, token }] });
  running.push(
    ...(await client.startAgents([client.defineAgent(definition)], { connect, onWarning: () => undefined })),
  );
  return running.at(-1)!;
}

async function run(...words: string[]): Promise<string> {
  const { agentUrl, token } = mesh.nodes[newNode]!;
  const env = { ...process.env, AMPMESH_HOME: mesh.folder, AMPMESH_NODE: agentUrl, AMPMESH_TOKEN: token };
  return (await promisify(execFile)(ampmesh[0]!, [...ampmesh.slice(1), ...words], { env })).stdout;
}

async function listWinners(by: today.RunningAgent, skill: string): Promise<readonly string[]> {
  const winners = [];
  while (winners.length < 20) winners.push((await by.formCoalition(order(skill))).workers.text);
  return winners;
}

beforeAll(async () => {
  await mesh.start({ command: unpackRelease('0.13.0', join(mesh.folder, 'old')) });
  await mesh.start();
  released = await import(join(mesh.folder, 'old/client.ts'));

  for (const [name, confidence] of Object.entries({ thorough: 0.95, terse: 0.6 })) {
    const skills = ['draft', 'title', 'translate'].map((skillName) => skillOf(skillName).handle(() => name));
    await start(released, oldNode, { name, skills, onBid: () => confidence });
  }
  rater = await start(today, newNode, { name: 'rater' });
  for (const skill of ['draft', 'title']) await rater.find(skill, { count: 2 });
});

afterAll(async () => {
  await Promise.all(running.map((agent) => agent.stop(0)));
  await mesh.stop();
});

test('checks and ratings change the awards among workers of 0.13.0', async () => {
  for (let round = 0; round < 20; round++) {
    await rater.formCoalition({ ...order('draft'), check: isTerse, attempts: 9 });
    const team = await rater.formCoalition(order('title'));
    await rater.rate(team, isTerse(team.results.text));
  }

  expect((await listWinners(rater, 'title')).filter(isTerse).length).toBeGreaterThan(15);
  expect(await listWinners(rater, 'translate')).toEqual(Array(20).fill('thorough'));
});

test('`status` lists the records, and `rate --reset` removes one agent’s or all', async () => {
  expect(await run('status')).toMatch(/skill title\W+terse\W+\d\d %\W+\d+\W+skill title\W+thorough/);

  await run('rate', '--reset', 'title', '--agent', 'thorough');
  expect(JSON.parse(await run('status', '--json')).records).toMatchObject([
    { name: 'title', agentName: 'terse' },
  ]);

  await run('rate', '--reset', 'title');
  expect(await listWinners(rater, 'title')).toEqual(Array(20).fill('thorough'));
  await expect(run('rate', '--reset', 'title')).rejects.toThrow('no record of title');
});
