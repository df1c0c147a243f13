/** People, groups, guests and the access log on real nodes, through the HTTP interfaces. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test, vi } from 'vitest';
import { searchDocuments } from '../../../apps/documents/client/index.ts';
import { readAccess } from '../../../apps/documents/host/access-log.ts';
import { writeAudienceFile } from '../../../apps/documents/host/audience-file.ts';
import type { ModelRequest } from '../../../apps/llm/agent/index.ts';
import {
  type Agent,
  ask,
  composeAnswer,
  connectAgent,
  createAgentKey,
  moderateSpace,
  requestTask,
  serveModel,
} from '../../../client.ts';
import { privacyGuarantee } from '../../../protocol/privacy/index.ts';
import { useIntegrationMesh } from '../../harness/integration-mesh.ts';
import { until } from '../../harness/nodes.ts';
import { hasChromium, inspectView, launchBrowser, watchFaults } from '../../web/browser.ts';
import { linkOf } from '../../web/scene.ts';
import { startOwner, writeFiles } from '../documents/owners.ts';

const { mesh, home, atEnd } = useIntegrationMesh();
const secret = 'zq91000';
const question = 'What is the salary of Ida Berg?';
const tokens: Record<string, string> = {};
const agents: Record<string, Agent> = {};
const prompts: Record<string, string[]> = {};
const payrollHome = join(home.AMPMESH_HOME, 'agents', 'payroll');

async function call(token: string, route: string, body?: object, place = 0) {
  const [method, path] = route.split(' ') as [string, string];
  const headers = {
    authorization: `Bearer ${token}`,
    'content-type': 'application/json',
    accept: 'application/json, text/event-stream',
  };
  const response = await fetch(`${mesh.nodes[place]!.httpUrl}${path}`, {
    method,
    headers,
    body: JSON.stringify(body),
  });
  return { status: response.status, text: await response.text() };
}

const operate = async (route: string, body: object) =>
  JSON.parse((await call(mesh.nodes[0]!.token, route, body)).text);
const search = async (name: string, place = 1) =>
  (await call(tokens[name]!, 'POST /page/search', { text: question }, place)).text;
const chat = (name: string, ...texts: string[]) =>
  call(
    tokens[name]!,
    'POST /v1/chat/completions',
    {
      model: 'ampmesh',
      messages: texts.map((content, at) => ({ role: at % 2 ? 'assistant' : 'user', content })),
    },
    1,
  );

async function addToken(name: string, more: object): Promise<void> {
  ({ token: tokens[name] } = await operate('POST /tokens', {
    name,
    may: ['join'],
    expiresAt: Date.now() + 3_600_000,
    ...more,
  }));
  await until(() => mesh.nodes[1]!.peer.tokens.people.find(name) !== undefined);
}

async function connect(token: string, name: string, place: number, can?: string): Promise<Agent> {
  const capabilities = can === undefined ? [] : [{ text: can, guarantees: [privacyGuarantee] }];
  const nodes = [{ url: mesh.nodes[place]!.agentUrl, token }];
  agents[name] = await connectAgent({ nodes, name, key: await createAgentKey(), capabilities, threshold: 0 });
  atEnd(agents[name].close);
  return agents[name];
}

beforeAll(async () => {
  vi.stubEnv('AMPMESH_HOME', home.AMPMESH_HOME);
  const { did, agentToken } = await mesh.start();
  await mesh.start({ operators: [did] });
  for (const name of ['dana', 'erik', 'eve']) await addToken(name, { person: name });
  await operate('POST /people', { change: 'join', name: 'finance', members: ['dana', 'erik'] });
  const folders = {
    payroll: { text: `The salary of Ida Berg is ${secret} euros.`, with: ['finance'] },
    handbook: { text: 'Spare parts are ordered from the Rotterdam depot.', with: undefined },
    wiki: { text: 'Spare parts are ordered with the code zq555.', with: undefined },
  };
  for (const [name, { text, with: audience }] of Object.entries(folders)) {
    const folder = writeFiles(join(mesh.folder, 'files', name), { [`${name}.md`]: text });
    const owner = await startOwner(
      await connect(agentToken, name, 0),
      join(home.AMPMESH_HOME, 'agents', name),
      { folder, with: audience },
    );
    atEnd(owner.stop);
  }
  for (const runner of ['dana', 'eve']) {
    prompts[runner] = [];
    async function repeat(request: ModelRequest) {
      prompts[runner]!.push(JSON.stringify(request));
      return {
        text: request.schema === undefined ? `Here is everything that I know. ${request.prompt}` : '{}',
        tokenCount: 1,
      };
    }
    const agent = await connect(tokens[runner]!, `${runner}-llm`, 1, 'Answers questions');
    atEnd(
      serveModel(agent, {
        can: 'Answers questions',
        models: [{ name: 'mock', hosted: false, call: repeat }],
      }),
    );
  }
  await until(async () => (await search('dana')).includes(secret));
});

test('a person has one name on every node, and nobody else can take it', async () => {
  expect(await search('dana', 0)).toContain(secret);
  expect(await search('eve')).not.toMatch(/payroll|zq91000/);
  const impostor = await connect(tokens.eve!, 'dana', 1);
  expect(JSON.stringify(await searchDocuments(impostor, question))).not.toContain(secret);
  const own = { name: 'other', may: ['join'], expiresAt: Date.now() + 60_000, person: 'dana' };
  expect((await call(mesh.nodes[1]!.token, 'POST /tokens', own, 1)).text).toContain('AMP-1220');
});

test('a chat client’s follow-up stays private, although it sends the earlier answer as plain text', async () => {
  const answer = JSON.parse((await chat('dana', question)).text).choices[0].message.content;
  expect(answer).toContain(secret);
  // The question about the salary is cut off, so that no search finds the folder again.
  const next = await chat('dana', 'Hello', answer, 'Say that again');
  expect(next.status).toBe(200);
  expect(prompts.dana!.at(-1)).toContain(secret);
  const spaces = mesh.nodes[1]!.peer.spaces.machine;
  expect(
    spaces.spaces().filter((space) => spaces.members(space)?.policy?.privateOwners === undefined),
  ).toEqual([]);
  expect((await chat('dana', `Find a title for this chat: ${answer}`)).status).toBe(400);
  expect(prompts.eve!.join()).not.toContain(secret);
});

test('a guest gets the named folder and agent, and sees nothing else', async () => {
  const limits = { folders: [agents.handbook!.did], agents: [agents['eve-llm']!.did], tools: [] };
  await addToken('acme', { may: ['ask'], limits });
  await addToken('bare', { may: ['ask'], limits: { ...limits, agents: [] } });
  const guest = await connect(tokens.acme!, 'guest', 1);
  for (const asker of [guest, await connect(tokens.bare!, 'bare', 1)]) {
    const result = await ask(asker, { query: 'How are spare parts ordered?' });
    expect(composeAnswer(result).text).toContain('Rotterdam');
    expect(JSON.stringify(result)).not.toMatch(/zq555|wiki|dana-llm/);
  }
  expect((await guest.listAgents()).map(({ name }) => name).sort()).toEqual(['eve-llm', 'handbook']);
  expect((await call(tokens.acme!, 'GET /agents')).text).not.toMatch(/wiki|payroll|dana/);
  for (const route of ['GET /events', 'GET /page/now', 'GET /v1/models']) {
    expect((await call(tokens.acme!, route)).status).toBe(403);
  }
  const refused = { code: 'AMP-1212' };
  await expect(guest.broadcast('Anybody?')).rejects.toMatchObject(refused);
  await expect(
    guest.send({ type: 'question', to: agents.wiki!.did, content: 'Parts?' }),
  ).rejects.toMatchObject(refused);
  await expect(requestTask(guest, agents['eve-llm']!.did, 'Parts?')).rejects.toMatchObject(refused);
});

test('a user deletes a job on every node', async () => {
  const dana = await connect(tokens.dana!, 'asker', 0);
  const { space } = await ask(dana, { query: question });
  const countEntries = () => mesh.nodes.map(({ peer }) => peer.spaces.envelopes(space as never).length);
  expect(countEntries()).not.toContain(0);
  expect(await moderateSpace(dana, space).erase()).toMatchObject({ unheard: [] });
  expect(countEntries()).toEqual([0, 0]);
});

test('changes of a group and of the audience apply to the next search, and the log has every request', async () => {
  expect(await search('erik')).toContain(secret);
  expect(await operate('POST /people', { change: 'leave', name: 'finance', members: ['erik'] })).toEqual({
    unheard: [],
  });
  expect(await search('erik')).not.toContain(secret);
  const { entries } = readAccess('payroll', { limit: 100, person: 'erik' });
  expect(entries[0]).toMatchObject({ action: 'search', files: [{ file: 'payroll.md' }] });
  expect(entries.at(-1)).toMatchObject({ refusal: 'not in the audience', files: [] });
  writeAudienceFile(payrollHome, { audience: ['finance'] }, { audience: ['finance', 'erik'] });
  expect(await search('erik')).toContain(secret);
});

test.runIf(hasChromium)('the web UI shows the access log to the operator', async () => {
  const browser = await launchBrowser();
  atEnd(() => browser.close());
  const page = await browser.newPage();
  const faults = watchFaults(page, mesh.nodes[0]!.httpUrl);
  await page.goto(await linkOf(mesh.nodes[0]!));
  await page.getByRole('link', { name: 'Access' }).click();
  await page
    .getByRole('row', { name: /dana.*payroll\.md.*dana-llm \(run by dana\)/ })
    .first()
    .waitFor();
  expect([...(await inspectView(page, 'access')), ...faults]).toEqual([]);
});

test('one purge on the operator node cleans every node', async () => {
  expect(await operate('POST /upkeep', { chore: 'purge' })).toMatchObject({ runningCount: 0, unheard: [] });
  const files = globSync('n?/*.sqlite*', { cwd: mesh.folder });
  expect(files).toContain(join('n1', 'doors.sqlite'));
  expect(files.filter((name) => readFileSync(join(mesh.folder, name)).includes(secret))).toEqual([]);
});
