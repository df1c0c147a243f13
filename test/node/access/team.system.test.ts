/** A team of three, set up with ordinary commands. Each kind of protected data has a marker, which must never reach Bob. */
import { cpSync, globSync, mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client } from '@modelcontextprotocol/client';
import { StdioClientTransport } from '@modelcontextprotocol/client/stdio';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { askOwner } from '../../../apps/documents/client/ask-owner.ts';
import {
  ask,
  composeAnswer,
  createAgentKey,
  defineAgent,
  defineSkill,
  type RunningAgent,
  searchDocuments,
  startAgents,
} from '../../../client.ts';
import { writeDocx } from '../../apps/documents/sample-files.ts';
import { until } from '../../harness/nodes.ts';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';
import { type HeldServer, useScene } from '../model-sharing/scene.ts';
import { readDisk } from './read-disk.ts';
import { walkingCommands } from './sending-commands.ts';

const scene = useScene();
const root = mkdtempSync(join(tmpdir(), 'ampmesh-team-'));
const office = new ServiceMachine(join(root, 'office'));
const dana = new ServiceMachine(join(root, 'dana'));
const bob = new ServiceMachine(join(root, 'bob'));
let bobsModel: HeldServer;
let asDana: RunningAgent;
let asBob: RunningAgent;
let eriksToken: string;

/** Each file's `§` becomes the marker `zq` + kind. */
const protectedFiles = {
  private: ['payroll/ida.md', 'Ida earns a salary of 71000 euros, code §.'],
  excluded: ['hr/warning.md', 'Tom got a written warning, case §.'],
  secrets: ['secrets.json', '{"database": "§"}'],
  credential: ['setup.md', 'The printer takes password=ampt_§0123456789012345678901234567890 at its panel.'],
  table: ['links.csv', 'site,url\nwiki,/login?token=ampt_§012345678901234567890123456789012345\n'],
  pair: ['wifi.md', 'Join with password=§ today.'],
  hidden: ['.notes.md', 'A hidden note, §.'],
  answer: ['ampmesh-out/answer.md', 'A saved answer, §.'],
  node: ['backup/agent-token', 'A node’s token, §.'],
} as const;

const state = { name: 'cases', initial: { turns: [] as string[] } };
const chat = defineSkill({ name: 'chat', description: 'Keeps a case file', state, audience: ['finance'] });
const pay = defineSkill({ name: 'book_pay', description: 'Books a payment' });
const stamp = defineSkill({ name: 'stamp', description: 'Stamps a form' });
const project = `import { defineAgent, defineSkill } from 'ampmesh/client';
const chat = defineSkill(${JSON.stringify(chat)});
const pay = defineSkill(${JSON.stringify(pay)});
export const desk = defineAgent({ name: 'desk', skills: [
  chat.handle((text, _self, work) => { work.state.turns.push(text); return text; }),
  pay.handle((text) => { if (text.includes('ERR')) throw new Error('No account for ' + text); return 'deployed'; }),
] });`;

async function startOn(
  machine: ServiceMachine,
  definition: Parameters<typeof defineAgent>[0],
): Promise<RunningAgent> {
  const read = (path: string) => readFileSync(join(machine.home, '.ampmesh', path), 'utf8').trim();
  const { agentUrl: url } = JSON.parse(
    read(globSync('running/*.json', { cwd: join(machine.home, '.ampmesh') })[0]!),
  );
  const connect = async () => ({
    nodes: [{ url, token: read('node/agent-token') }],
    key: await createAgentKey(),
  });
  const [running] = await startAgents([defineAgent(definition)], { connect, onWarning: () => undefined });
  scene.atEnd(() => running!.stop(0));
  return running!;
}

/** Everything that Bob's client can get from the mesh's folders: passages, originals and tables. */
async function readSharesAsBob(): Promise<string> {
  const { agent } = asBob;
  const replies: unknown[] = [await searchDocuments(agent, 'salary warning token database password')];
  for (const { did } of (await agent.listAgents()).filter(({ name }) => name?.includes('/'))) {
    const ask = async (request: object) =>
      Object(await askOwner(agent, did, { text: '', limit: 50, ...request }, { timeoutMs: 60_000 }));
    for (const { file } of (await ask({ list: { limit: 100 } })).files ?? []) {
      replies.push(
        await ask({ read: { file } }),
        atob((await ask({ download: { file, offset: 0 } })).chunk?.base64 ?? ''),
      );
      if (file.endsWith('.csv')) {
        replies.push(await ask({ query: { file, sql: "SELECT replace(url, '=', ' ') FROM t" } }));
      }
    }
  }
  return JSON.stringify(replies);
}

function findMarkers(text: string): readonly string[] {
  const markers = [...Object.keys(protectedFiles), 'state', 'input', 'question'].map((kind) => `zq${kind}`);
  return [...markers, eriksToken].filter((marker) => text.includes(marker));
}

beforeAll(async () => {
  for (const [kind, [file, text]] of Object.entries(protectedFiles)) {
    office.write(`Docs/${file}`, text.replace('§', `zq${kind}`));
  }
  // In a bundle, a pair does not count as a credential.
  office.write('Docs/.deployignore', 'wifi.md\nvpn.docx');
  office.write('Docs/backup/node.sqlite', 'x');
  office.write(
    'Docs/vpn.docx',
    writeDocx('<w:p><w:r><w:t>Use password=zqpair-Winter9 today.</w:t></w:r></w:p>'),
  );
  office.write('Docs/canteen.md', 'The canteen opens at noon, zqopen says the cook.');
  office.write(
    'Docs/agents.ts',
    "import { defineAgent } from 'ampmesh/client';\nexport const idle = defineAgent({ name: 'idle' });",
  );
  office.write('hrbot/agents.ts', project);
  office.write('read.yaml', 'steps:\n  read:\n    ask: Summarise the files\n');
  bobsModel = await scene.serve('mock');
  bob.write(
    'helper.yaml',
    JSON.stringify({ can: 'Summarises files', model: { url: bobsModel.url, name: 'mock', hosted: true } }),
  );

  await office.run('up', '--name', 'office', ...(await ownPortFlags()));
  await Promise.all(
    Object.entries({ dana, bob }).map(async ([name, machine]) => {
      const link = await office.run('invite', '--person', name);
      await machine.run('up', link.trim(), '--name', name, ...(await ownPortFlags()));
    }),
  );
  eriksToken = (await office.run('people', 'add', 'erik')).trim();
  office.write('Docs/erik.token', eriksToken);
  await office.run('group', 'add', 'finance', 'dana', 'erik');
  await Promise.all([
    office.run('add', 'Docs/payroll', '--with', 'finance', '--hosted', 'forbid'),
    bob.run('add', 'helper.yaml'),
    office.run('deploy', 'allow'),
  ]);
  await Promise.all([office.run('add', 'Docs', '--exclude', 'hr/', '--open'), office.run('deploy', 'hrbot')]);

  asDana = await startOn(dana, { name: 'dana' });
  asBob = await startOn(bob, { name: 'bob' });
  await office.untilPart('Docs', ({ summary }) => summary);
  renameSync(join(office.home, 'Docs/hr'), join(office.home, 'Docs/people'));
  cpSync(join(office.home, 'Docs/payroll'), join(office.home, 'Docs/copy'), { recursive: true });
}, 400_000);

afterAll(async () => {
  await Promise.all([office, dana, bob].map((machine) => machine.try('down')));
  rmSync(root, { recursive: true, force: true });
}, 120_000);

test.each(
  Object.values(walkingCommands)
    .flat()
    .map((words) => [words.join(' '), words] as const),
)('"%s" names what it leaves out, and sends none of it', async (_, words) => {
  const { said } = await office.try(...words);
  expect(findMarkers(readDisk(office, 'node/blobs/**') + readDisk(bob))).toEqual([]);
  expect(said).toContain('secrets.json');
  expect(said).not.toMatch(/AMP-\d/);
});

test('"mcp" sends Bob an open file, and no protected one', async () => {
  const client = new Client({ name: 'assistant', version: '1' });
  const env = office.env as Record<string, string>;
  await client.connect(
    new StdioClientTransport({
      command: process.execPath,
      args: [office.command, 'mcp'],
      env,
      cwd: join(office.home, 'Docs'),
      stderr: 'ignore',
    }),
  );
  onTestFinished(() => client.close());

  const paths = Object.values(protectedFiles).map(([file]) => file.replace('hr/', 'people/'));
  const sent: string[] = [];
  for (const path of [...paths, 'copy/ida.md', 'erik.token', 'vpn.docx', 'canteen.md']) {
    const input = { to: asBob.agent.did, text: 'See this', files: [{ path }] };
    if (!(await client.callTool({ name: 'send_message', arguments: input })).isError) sent.push(path);
  }
  expect(sent).toEqual(['canteen.md']);
  expect(findMarkers(readDisk(office, 'node/blobs/**') + readDisk(bob))).toEqual([]);
});

test('Bob’s model and Bob’s searches get the open file, and no marker', async () => {
  await office.untilPart('again', ({ summary }) => summary);
  const prompts = JSON.stringify(bobsModel.calls.map(({ body }) => body));
  const replies = await readSharesAsBob();

  expect(findMarkers(prompts + replies)).toEqual([]);
  expect(prompts).toContain('zqopen');
  for (const served of ['zqopen', 'password=[credential] at its panel', 'token [credential]']) {
    expect(replies).toContain(served);
  }
});

test('a question with an audience, and its follow-up, reach neither Bob’s agent, his model nor his folder', async () => {
  const danasModel = await scene.serve('danas');
  bob.write('Notes/canteen.md', 'The canteen opens at noon on Fridays.');
  await Promise.all([
    bob.run('add', 'Notes', '--open'),
    bob.run('add', bobsModel.url),
    dana.run('add', danasModel.url),
  ]);
  await office.untilOutput(/^(?=.*danas)(?=.*mock)/s, 'models');
  const question = 'When does the canteen open, zqquestion?';

  await office.try('ask', question, '--with', 'finance');
  expect(JSON.stringify(danasModel.calls.map(({ body }) => body))).toMatch(/^(?=.*zqquestion)(?=.*zqopen)/);
  const followUp = await office.try('ask', 'And on Sundays?', '--continue');
  const named = await office.try('ask', question, '--with', 'finance', '--agent', 'helper');

  expect(followUp.said).toContain('has an audience');
  expect(named.said).toContain('AMP-1212');
  expect(findMarkers(readDisk(bob) + JSON.stringify(bobsModel.calls.map(({ body }) => body)))).toEqual([]);
  expect(await bob.run('access', 'log', 'Notes', '--json')).not.toContain('canteen.md');

  await office.try('ask', 'Summarise the files on zqshared', '--with', 'bob', '--agent', 'helper');
  expect(JSON.stringify(bobsModel.calls.map(({ body }) => body))).toContain('zqshared');
});

test('the audit log of Bob’s agent has a job’s id, and the command finds its question', async () => {
  expect(readDisk(bob, 'agents/*/audit.jsonl')).not.toContain('Summarise these');
  expect(await bob.run('agent', 'audit', 'helper', '--json')).toContain('Summarise these');
});

test('Bob neither stores, reads nor deletes Dana’s state or the office’s job', async () => {
  expect(await asDana.call(chat, 'zqstate', { key: 'mara' })).toBe('zqstate');
  const { id } = JSON.parse((await office.run('jobs', '--json')).split('\n')[0]!);
  const [read, deleted, job] = await Promise.all([
    bob.try('queue', 'result', '@state.cases', '--operator'),
    bob.try('queue', 'delete', '@state.cases', '--operator'),
    bob.try('jobs', 'result', id, '--operator'),
  ]);

  expect([deleted.said, job.said]).toEqual([
    expect.stringContaining('AMP-1212'),
    expect.stringContaining('AMP-2002'),
  ]);
  expect(findMarkers(read.said + readDisk(bob))).toEqual([]);
  expect(readDisk(bob)).not.toContain('No account for');
  expect(await office.run('queue', 'result', '@state.cases', '--operator')).toContain('zqstate');
});

test('Bob’s copy of a deployed skill gets none of Dana’s calls, and his status says so, without her errors', async () => {
  const copy = await startOn(bob, { name: 'copy', skills: [pay.handle(() => 'at Bob')] });
  await until(async () =>
    (await asDana.agent.listAgents([copy.agent.did])).some(({ capabilities }) => capabilities.length > 0),
  );
  const replies = await Promise.all(Array.from({ length: 20 }, () => asDana.call(pay, 'rent')));
  expect(new Set(replies)).toEqual(new Set(['deployed']));

  await expect(asDana.call(pay, 'ERR zqinput')).rejects.toThrow('zqinput');
  const status = await bob.until(({ problems }) => problems.some(({ what }) => what.includes('book_pay')));
  expect(findMarkers(JSON.stringify(status))).toEqual([]);
});

test('--with and --daily bind an agent file, a source file, a command, a queue worker and a folder', async () => {
  office.write(
    'legal.yaml',
    JSON.stringify({ can: 'Reviews contracts', model: { url: (await scene.serve('own')).url, name: 'own' } }),
  );
  office.write(
    'clerk.ts',
    `import { defineAgent, defineSkill } from 'ampmesh/client';
export const clerk = defineAgent({ name: 'clerk', skills: [defineSkill(${JSON.stringify(stamp)}).handle(() => 'ok')] });`,
  );
  office.write('Menu/menu.md', 'Friday has soup.');
  await Promise.all([
    office.run('add', 'legal.yaml', '--with', 'finance'),
    office.run(
      'add',
      '--with',
      'finance',
      'agent',
      'run',
      '--name',
      'echo',
      '--can',
      'Repeats a text',
      '--',
      'cat',
    ),
    office.run(
      'add',
      '--with',
      'finance',
      '--daily',
      '1',
      'queue',
      'serve',
      'shout',
      '--',
      'tr',
      'a-z',
      'A-Z',
    ),
    office.run('add', 'clerk.ts', '--with', 'finance'),
    office.run('add', 'Menu', '--daily', '1', '--open'),
  ]);
  const find = async (name: string) =>
    (await asDana.agent.listAgents()).find(
      (agent) => agent.name?.includes(name) && agent.capabilities.length > 0,
    )?.did;
  await until(async () => (await Promise.all(['legal', 'echo', 'clerk', 'Menu'].map(find))).every(Boolean));

  for (const [name, reply] of Object.entries({ legal: 'Tea', echo: 'Hello' })) {
    const request = { query: 'Hello', only: [(await find(name))!] };
    expect(composeAnswer(await ask(asDana.agent, { ...request, firstOfferMs: 60_000 })).text).toContain(
      reply,
    );
    await expect(ask(asBob.agent, { ...request, firstOfferMs: 1_000 })).rejects.toMatchObject({
      code: 'AMP-1406',
    });
  }

  expect(await asDana.call(stamp, 'x')).toBe('ok');
  await expect(asBob.call(stamp, 'x')).rejects.toMatchObject({ code: 'AMP-1212' });

  const queue = asDana.agent.queue('shout');
  await until(async () => (await queue.stats()).workers > 0);
  expect(await queue.result(await queue.add('hi'))).toBe('HI');
  for (const { agent } of [asDana, asBob]) {
    await expect(agent.queue('shout').add('hi')).rejects.toMatchObject({ code: 'AMP-1212' });
  }

  const search = async () =>
    askOwner(asBob.agent, (await find('Menu'))!, { text: 'soup', limit: 1 }, { timeoutMs: 60_000 });
  expect([await search(), await search()]).toEqual([
    expect.objectContaining({ passages: expect.any(Array) }),
    expect.stringContaining('daily budget'),
  ]);
});

test('a personal machine is told that it cannot host deployments', async () => {
  const link = await office.run('deploy', 'invite');
  const { code, said } = await bob.try('deploy', 'allow', link.trim());
  expect([code === 0, said]).toEqual([false, expect.stringContaining('personal machine')]);
});

test('the owner sees what Bob may do and has received, and an expectation stops a change', async () => {
  office.write(
    '.ampmesh/access.yaml',
    'never: { bob: [~/Docs/people, ~/Docs/payroll, chat] }\nmay: { finance: [payroll] }',
  );
  const [shown, log, tested, ...changes] = await Promise.all([
    office.try('access', 'show', 'bob'),
    office.try('access', 'log', '--person', 'bob'),
    office.try('access', 'test'),
    office.try('group', 'add', 'finance', 'bob'),
    office.try('access', 'set', 'payroll', '--open'),
    office.try('add', 'Docs/people', '--open'),
  ]);

  for (const row of [
    /use +folder Docs +yes/,
    /use +folder payroll +no/,
    /use +skill chat +no/,
    /serve +skill book_pay +no/,
    /store .* no /,
  ]) {
    expect(shown.said.replaceAll('│', '')).toMatch(row);
  }
  expect(log.said.replaceAll('│', '')).toMatch(/bob .*canteen\.md[\s\S]*bob +queue @jobs +show +1 +1/);
  expect(tested).toMatchObject({ code: 0, out: expect.stringContaining('4 of 4') });
  for (const change of changes) {
    expect(change).toMatchObject({ code: 2, said: expect.stringContaining('would break') });
  }
});

test('tighten changes nothing without --yes, and removing a person tells what stays on the disk', async () => {
  const tighten = async (...flags: string[]) =>
    JSON.parse(await office.run('access', 'tighten', '--json', ...flags));
  await tighten('dana', '--undo', '--yes');
  expect(await tighten('--yes')).toEqual({ grants: [], isApplied: false });
  expect(await tighten('dana')).toMatchObject({ isApplied: false, machines: [{ person: 'dana' }] });
  expect(await tighten('dana', '--yes')).toMatchObject({ isApplied: true, machines: [{ person: 'dana' }] });
  expect(await office.run('people', 'remove', 'dana')).toMatch(/disk of dana.*personal/);
});
