/** Agents and `ask` with shared models, and which of those may read a private folder. */
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { writeAudienceFile } from '../../../apps/documents/host/audience-file.ts';
import { folderOfAgent } from '../../../apps/host/agent-home.ts';
import { createShareKind } from '../../../apps/launch/folder/share-kind.ts';
import { openModelKind } from '../../../apps/launch/yaml/llm-agent-kind.ts';
import { startOwnLead } from '../../../client/models/index.ts';
import { type Agent, ask, composeAnswer, searchDocuments } from '../../../client.ts';
import { writeFiles } from '../../apps/documents/owners.ts';
import { until } from '../../harness/nodes.ts';
import { type HeldServer, useScene } from './scene.ts';

const scene = useScene();
const { mesh, tokens } = scene;
const secret = 'zq91000';
const open = 'When can Acme cancel the contract?';
const restricted = 'What is the salary of Ida Berg?';
let dana: Agent;
/** The folders' node is 0. Node 1 is somebody else's, and Dana asks at node 2. */
let stranger: HeldServer;

async function serve(model: string): Promise<HeldServer> {
  const server = await scene.serve(model);
  server.onCall = ({ body, finish }) =>
    finish(
      JSON.stringify(body).includes(secret)
        ? `The salary of Ida Berg is ${secret} euros [1].`
        : 'Acme can cancel with 90 days of notice [1].',
    );
  return server;
}

const hasSecret = ({ calls }: HeldServer) => calls.some(({ body }) => JSON.stringify(body).includes(secret));
const answer = async (query: string, init = {}) => {
  const { text, open: gaps } = composeAnswer(await ask(dana, { query, deadlineMs: 60_000, ...init }));
  return [text, ...gaps].join('\n');
};

async function runAgent(name: string, model: unknown) {
  const kind = await openModelKind(
    `${name}.yaml`,
    () => undefined,
    JSON.stringify({ can: 'Answers questions', model }),
  );
  const { stop } = scene.run(2, kind, tokens.dana);
  const find = async () =>
    (await dana.listAgents()).find((agent) => agent.name === `${name}-0` && agent.capabilities.length > 0);
  await until(async () => (await find()) !== undefined);
  return { only: [(await find())!.did], [Symbol.asyncDispose]: async () => void (await stop()) };
}

async function setRule(rule: object): Promise<void> {
  writeAudienceFile(folderOfAgent('payroll-0'), { audience: ['dana'] }, { audience: ['dana'], ...rule });
}

beforeAll(async () => {
  await scene.start(3, ['dana', 'erik']);
  const folders = {
    contracts: { text: 'Acme can cancel the contract with 90 days of notice.', with: undefined },
    payroll: { text: `The salary of Ida Berg is ${secret} euros.`, with: ['dana'] },
  };
  for (const [name, { text, with: audience }] of Object.entries(folders)) {
    const folder = writeFiles(join(mesh.folder, name), { [`${name}.md`]: text });
    scene.run(0, createShareKind(name, { folder, share: 'passages', with: audience }));
  }
  stranger = await serve('big');
  scene.share(1, 'strangers', { url: stranger.url });
  dana = await scene.connect(2, tokens.dana);
  await scene.untilListed('big', 1);
  for (const query of [open, restricted]) {
    await until(async () => (await searchDocuments(dana, query)).passages.some(({ score }) => score > 0.4));
  }
});

test('without an LLM agent, the requester’s node leads with a shared model, in the requester’s name', async () => {
  const text = await answer(open);
  expect(text).toMatch(/90 days of notice \[1\][\s\S]*Sources: \[1\] contracts[\s\S]*Written by big on n1\./);
  expect(await scene.operate(1, 'GET /shared-models/usage')).toMatchObject({ usage: [{ caller: 'dana' }] });
  const response = await scene.call(2, 'POST /v1/chat/completions', {
    model: 'ampmesh',
    messages: [{ role: 'user', content: open }],
  });
  expect(await response.text()).toContain('Written by big on n1');
});

test('that lead works for nobody else', async () => {
  const { did } = await startOwnLead(dana, false);
  const erik = await scene.connect(2, tokens.erik);
  const before = stranger.calls.length;
  await ask(erik, { query: open, only: [did as Agent['did']], firstOfferMs: 1_000 }).catch(() => undefined);
  expect(stranger.calls).toHaveLength(before);
});

test('the own lead does not give a private passage to a stranger’s model', async () => {
  await setRule({ admitsTeam: false });
  expect(await answer(restricted)).toMatch(/would use big on n1, which is run by neither/);
  expect(hasSecret(stranger)).toBe(false);
});

test.each([
  ['named', () => 'mesh/big'],
  ['automatic', () => 'auto'],
  ['fallback', () => ({ url: 'http://127.0.0.1:1/v1', name: 'down', fallback: 'mesh/big' })],
  [
    'by-url',
    () => ({
      url: `${mesh.nodes[2]!.httpUrl}/v1`,
      name: 'big',
      headers: { authorization: `Bearer ${tokens.dana}` },
    }),
  ],
])('an agent with a %s shared model uses it, but not for a private passage', async (name, model) => {
  await using agent = await runAgent(name, model());
  expect(await answer(open)).toContain('90 days of notice [1]');
  // Such an agent retries until the deadline.
  const text = await answer(restricted, { deadlineMs: 6_000 });
  expect([text.includes('euros [1]'), hasSecret(stranger), agent.only.length]).toEqual([false, false, 1]);
});

test('a private job uses the admitted server of a model, and does not fail over to another', async () => {
  const owners = await serve('big');
  const { stop } = scene.share(0, 'owners', { url: owners.url, concurrency: 1 });
  await scene.untilListed('big', 2);
  const answers = await Promise.all([1, 2, 3].map((count) => answer(`${restricted}${'?'.repeat(count)}`)));
  for (const text of answers) expect(text).toMatch(/euros \[1\][\s\S]*Written by big on n0\./);
  owners.onCall = ({ response }) => response.writeHead(500).end();
  const before = owners.calls.length;
  expect(await answer(restricted, { deadlineMs: 6_000 })).not.toContain('Written by');
  expect([owners.calls.length > before, hasSecret(stranger)]).toEqual([true, false]);
  await stop();
  await scene.untilListed('big', 1);
});

test('a hosted model does not read a folder that forbids it, and a listed machine does', async () => {
  const hosted = await serve('cloud');
  scene.share(0, 'hosted', { url: hosted.url, hosted: true });
  await scene.untilListed('cloud', 1);
  await setRule({ allowsHosted: false });
  expect(await answer(restricted)).toContain('No LLM agent may read');
  expect([hasSecret(hosted), hasSecret(stranger)]).toEqual([false, false]);
  await setRule({});
  expect(await answer(restricted)).toContain('Written by cloud on n0');
  await setRule({ readers: [mesh.nodes[1]!.did] });
  expect(await answer(restricted)).toContain('Written by big on n1');
});
