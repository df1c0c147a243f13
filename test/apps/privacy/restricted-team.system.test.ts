/** The team of docs/set-up-a-team.md: Dana is in `ops`, and Bob is not. The tests build on each other. */
import { appendFileSync, globSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from 'vitest';
import { listSources } from '../../../apps/sources/client/index.ts';
import {
  type Agent,
  type AskInit,
  ask,
  composeAnswer,
  connectAgent,
  connectSources,
  continueConversation,
  createAgentKey,
  defineAgent,
  defineSkill,
  openMemory,
  startAgents,
} from '../../../client.ts';
import { privateOwnersOf } from '../../../protocol/privacy/index.ts';
import { privateReminder } from '../../../server/mcp/connection-label.ts';
import type { SharePreview } from '../../../server/service/preview-folder.ts';
import { type ModelServer, startModelServer } from '../../harness/model-server.ts';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';
import { readDisk } from '../../node/access/read-disk.ts';
import { openMockWindow } from '../../server/assistants/mock-window.ts';
import { callTool, chats, inNewConversation } from './http-chats.ts';
import {
  chain,
  codeSource,
  commit,
  privateKey,
  question,
  writeApplication,
  writeChain,
} from './team-files.ts';

const root = mkdtempSync(join(tmpdir(), 'ampmesh-ops-'));
const office = new ServiceMachine(join(root, 'office'));
const server = new ServiceMachine(join(root, 'server'));
const dana = new ServiceMachine(join(root, 'dana'));
const bob = new ServiceMachine(join(root, 'bob'));
const endings: (() => unknown)[] = [];
let llm: ModelServer;
let asDana: Agent;
let asBob: Agent;

/** Each attempt asks every source, so they are not made in a tight loop. */
const until = (holds: () => Promise<boolean>) => vi.waitUntil(holds, { timeout: 30_000, interval: 400 });

function nodeOf({ home }: ServiceMachine) {
  const read = (path: string) => readFileSync(join(home, '.ampmesh', path), 'utf8').trim();
  const { agentUrl: url, httpUrl } = JSON.parse(
    read(globSync('running/*.json', { cwd: join(home, '.ampmesh') })[0]!),
  );
  return { url, httpUrl, token: read('node/agent-token') };
}

async function connect(machine: ServiceMachine, name: string): Promise<Agent> {
  const { url, token } = nodeOf(machine);
  const agent = await connectAgent({ nodes: [{ url, token }], name, key: await createAgentKey() });
  endings.push(() => agent.close());
  return agent;
}

const http =
  (machine: ServiceMachine, token = nodeOf(machine).token) =>
  async (route: string, body?: unknown) => {
    const [method, path] = route.split(' ') as [string, string];
    const headers = {
      authorization: `Bearer ${token}`,
      'content-type': 'application/json',
      accept: 'application/json, text/event-stream',
      connection: 'close',
    };
    return (
      await fetch(`${nodeOf(machine).httpUrl}${path}`, { method, headers, body: JSON.stringify(body) })
    ).text();
  };

/** A new conversation of Dana's assistant, which has not said that its model is local. */
function openHosted() {
  const call = inNewConversation((route, body) =>
    http(dana)(route.replace('model=local', 'name=claude'), body),
  );
  return (tool: string, input: object) => callTool(call, tool, input);
}

async function openWindow(...flags: string[]) {
  await dana.run('mcp', 'install', 'claude', '--yes', ...flags);
  const window = await openMockWindow(dana);
  endings.push(window.close);
  return window;
}

const answer = async (agent: Agent, init: Partial<AskInit> = {}) =>
  composeAnswer(await ask(agent, { query: question, ...init })).text;
const factsIn = (text: string) => chain.filter((fact) => text.includes(fact));
const lookUp = async (agent: Agent, identifier: string) =>
  JSON.stringify((await connectSources(agent).lookup({ identifiers: [identifier] })).records);
const untilFound = (agent: Agent, identifier: string, text: string) =>
  until(async () => (await lookUp(agent, identifier)).includes(text));
const readSeen = () => readFileSync(join(bob.home, 'seen.txt'), 'utf8');

beforeAll(async () => {
  llm = await startModelServer({
    scripts: {
      searching({ tools, results, text }) {
        if (!tools.includes('search_records') || results.length > 0) {
          return { text: 'The host is kestrel [1].' };
        }
        const [name, input] = text.includes('Tally')
          ? ['query', { sql: 'SELECT count(*) + 4710 FROM hosts' }]
          : ['search_records', { identifiers: ['10.4.0.17', 'sw-7'] }];
        return { text: '', tool: { name, arguments: JSON.stringify(input) } };
      },
    },
  });
  writeChain(office, server);
  writeApplication(office);
  commit(dana, 'shop/readme.md', 'A shop.', 'Start');
  server.write('racks.ts', codeSource);
  bob.write('lookup.sh', 'echo "$@" >> seen.txt');

  await office.run('up', '--name', 'office', ...(await ownPortFlags()));
  await Promise.all(
    Object.entries({ server, dana, bob }).map(async ([name, machine]) => {
      const link = await office.run('invite', machine === server ? '--trusted' : '--person', name);
      await machine.run('up', link.trim(), '--name', name, ...(await ownPortFlags()));
    }),
  );
  await office.run('group', 'add', 'ops', 'dana');
  await Promise.all([
    office.run('add', 'notes', '--open'),
    office.run('add', 'network', '--with', 'ops'),
    server.run('add', 'logs', '--with', 'ops'),
    server.run('add', 'inventory', '--with', 'ops'),
  ]);

  asDana = await connect(dana, 'dana');
  asBob = await connect(bob, 'bob');
  for (const [at, identifier] of ['ord-58213', 'ord-58213', 'sw-7', 'sw-7'].entries()) {
    await untilFound(asDana, identifier, chain[at]!);
  }
  await bob.run('add', '--source', 'sh lookup.sh id={id}', '--name', 'lookup', '--with', 'ops');
  await until(async () => (await lookUp(asDana, 'ord-1')) !== '' && readSeen().includes('ord-1'));
}, 400_000);

afterEach(() => {
  const seen = readSeen();
  bob.write('seen.txt', '');
  expect(seen).not.toMatch(/10\.4\.0\.17|kestrel|sw-7|rack-4471/);
});

afterAll(async () => {
  for (const end of endings) await end();
  await Promise.all([office, server, dana, bob].map((machine) => machine.try('down')));
  await llm.stop();
  rmSync(root, { recursive: true, force: true });
}, 120_000);

describe('the chain', () => {
  test('a member gets all four facts through every interface, and learns whom a clue did not reach', async () => {
    const { said } = await dana.try('ask', question);
    expect(factsIn(said)).toEqual(chain);
    expect(said).toMatch(/not\s+sent\s+to\s+\S*lookup/);
    expect(readSeen()).toContain('ord-58213');

    for (const [way, open] of Object.entries(chats)) {
      expect(factsIn(await open(http(dana))(question)), way).toEqual(chain);
    }
    expect(factsIn(await answer(asDana, { audience: ['ops'] }))).toEqual(chain);
    expect(factsIn(await answer(asBob))).toEqual([chain[0]]);
  });

  test('a follow-up reaches the admitted sources, and every source once its person releases it', async () => {
    expect((await dana.try('ask', 'What is 10.4.0.17?', '--continue')).said).toContain('kestrel');
    const say = chats.web(http(dana));
    await say(question);
    expect(await say('What is 10.4.0.17?')).toContain('kestrel');

    const conversation = continueConversation(await ask(asDana, { query: question }));
    await answer(asDana, { query: 'Is ord-99999 like ord-58213?', conversation, isReleased: true });
    expect(readSeen()).toContain('ord-99999');
  });

  test('the owner may use its own sources', async () => {
    expect(factsIn(await answer(await connect(server, 'owner')))).toEqual(chain.slice(0, 3));
  });

  test('a rotation and an unrelated edit outdate no answer', async () => {
    const read = async () => {
      const { coverage } = await connectSources(asDana).lookup({ identifiers: ['ord-58213'], owner: 'logs' });
      return coverage.label;
    };
    const before = await read();
    rmSync(join(server.home, 'logs/shop-old.log'));
    appendFileSync(join(server.home, 'logs/shop.log'), '2026-03-10T09:00:00Z INFO fine\n');
    server.write('logs/lunch.md', 'Pasta dish-301.\n');
    await server.untilPart('logs', ({ summary }) => /\b1 log/.test(summary ?? ''));
    await untilFound(asDana, 'dish-301', 'Pasta');
    expect(await read()).toEqual(before);

    rmSync(join(server.home, 'logs/lunch.md'));
    await until(async () => (await read())[0]!.epoch > before[0]!.epoch);
  });

  test('a source in code has an audience, and is masked', async () => {
    await server.run('add', 'racks.ts', '--with', 'ops');
    await until(async () => (await listSources(asDana, {})).sources.some((source) => 'skill' in source));
    const result = await ask(asDana, { query: question });
    expect(composeAnswer(result).text).toMatch(/rack-4471, password=\\?\[credential/);
    expect(privateOwnersOf(result.view)).toHaveLength(4);

    const outside = await connectSources(asBob).lookup({ identifiers: ['sw-7'], on: 'server' });
    expect([outside.records, outside.coverage.isComplete]).toEqual([[], true]);
  });
});

describe('assistants', () => {
  test('a hosted one is admitted once, follows the chain, and sends an outsider no clue and no SQL', async () => {
    const use = openHosted();
    expect(await use('search_records', { identifiers: ['ord-58213'] })).toContain(
      'ampmesh access hosted dana',
    );
    await office.run('access', 'hosted', 'ops');

    expect(await use('search_records', { identifiers: ['ord-58213'] })).toContain('10.4.0.17');
    expect(await use('search_records', { identifiers: ['10.4.0.17'] })).toMatch(
      /kestrel.*lookup.*does not admit/,
    );
    expect(await use('query', { sql: "FROM hosts WHERE name = 'kestrel'" })).toMatch(
      /sw-7.*lookup.*does not admit/,
    );
    expect(await use('add_memory', { text: 'kestrel is slow' })).toContain('AMP-1212');
    expect(await use('send_message', { to: asBob.did, text: 'Hello' })).toContain(privateReminder);
    expect(
      await use('send_message', { to: asBob.did, text: 'See', files: [{ path: 'a', text: 'kestrel' }] }),
    ).toContain('AMP-1212');
  });

  test('a share can still forbid it', async () => {
    await server.run('access', 'set', 'logs', '--hosted', 'forbid');
    const use = openHosted();
    for (const reply of [
      await use('search_records', { identifiers: ['ord-58213'] }),
      await use('ask', { question }),
    ]) {
      expect(reply).toContain('forbids');
      expect(reply).not.toContain('10.4.0.17');
    }
  });

  test('a lesson after a private row stays out of the graph, and erasing a lesson names its copy', async () => {
    const window = await openWindow('--share', 'lessons,graph');
    const added = await window.call('add_lesson', {
      problem: 'Builds fail with err-7001',
      fix: 'Clear the cache.',
    });
    const lesson = `lesson-${/lesson (\w+)/.exec(added)![1]}`;
    expect(await window.call('search_records', { identifiers: ['10.4.0.17'], owner: 'inventory' })).toContain(
      'kestrel',
    );
    expect(await window.call('add_lesson', { problem: 'kestrel is slow', fix: 'Raise the MTU.' })).toContain(
      'stays on this machine',
    );
    await window.close();

    await untilFound(asBob, 'err-7001', `${lesson}.md`);
    const [claim] = await openMemory(asDana, 'commons').query({ subject: lesson });
    expect(await office.try('graph', 'erase', claim!.id)).toMatchObject({
      code: 1,
      said: expect.stringContaining('assistant-notes still serves it'),
    });
  });

  test('a lesson about a private repository and row reaches their audience', async () => {
    await dana.run('add', 'shop', '--with', 'ops');
    const window = await openWindow('--share', 'lessons', '--with', 'ops');
    await window.call('search_records', { identifiers: ['10.4.0.17'], owner: 'inventory' });
    await window.call('add_lesson', {
      problem: 'Tests fail with err-7002',
      fix: 'Restart them.',
      files: ['readme.md'],
    });
    await window.close();

    await untilFound(asDana, 'err-7002', 'Restart them');
    expect(await lookUp(asBob, 'err-7002')).toBe('[]');
  });
});

describe('an application’s folder', () => {
  const tables = 'customers,settings,authtoken_token,otp_totp_totpdevice';

  test('a preview shows tables, masked samples and findings in history, and shares nothing', async () => {
    const text = await office.run('add', 'app', '--dry-run');
    expect(text).toMatch(
      /whole mesh.*web\.db.*Table customers.*pw_hash.*marta@example.org.*Table sessions.*credential is masked in .* config\.py/s,
    );
    expect(text).not.toContain('MK');
    expect((await office.try('add', 'app', '--mask', 'birthdate')).code).toBe(2);
    expect(readDisk(office, 'service.yaml')).not.toContain('app:');

    const request = [
      'POST /page/own-folders/preview',
      { add: join(office.home, 'app'), tables: ['settings'] },
    ] as const;
    expect(await http(office)(...request)).toContain('AMP-1212');
    const preview: SharePreview = JSON.parse(
      await http(office, readDisk(office, 'node/token').trim())(...request),
    );
    expect(preview.tables.map(({ name }) => name)).toEqual(['staff', 'settings']);
  });

  test('in a terminal, the owner chooses the audience, tables and columns', async () => {
    const terminal = ['python3', '-c', 'import pty, sys; pty.spawn(sys.argv[1:])'];
    const child = office.spawnProgram([...terminal, process.execPath, office.command, 'add', 'app']);
    const replies = new Map([
      ['Who may read', 'all'],
      ['Which tables', tables],
      ['Which further', 'birth_date'],
    ]);
    let shown = '';
    for await (const chunk of child.stdout!) {
      shown += chunk;
      for (const [prompt, reply] of replies) {
        if (shown.includes(prompt) && replies.delete(prompt)) child.stdin!.write(`${reply}\n`);
      }
    }
    expect(shown).toMatch(/pw_hash \(masked\).*--open.*Sharing/s);
  });

  test('readers get no credential, and neither other tables nor masked columns', async () => {
    await untilFound(asBob, 'marta@example.org', 'staff.csv');
    const sources = connectSources(asBob);
    const replies = JSON.stringify([
      await lookUp(asBob, 'marta@example.org'),
      await lookUp(asBob, 'smtp_password'),
      await sources.catalogue({ owner: 'app' }),
      await sources.query({ sql: 'FROM customers, staff, otp_totp_totpdevice', owner: 'app' }),
    ]);
    expect(replies).toMatch(/pixel.*smtp_password/);
    expect(replies).not.toMatch(/MK|41111111|1984-02|sessions|logins/);
  });

  test('a removed key stays masked, and the log names the person behind a detached job', async () => {
    const token = await office.run('people', 'add', 'fay');
    const reply = await callTool(http(office, token.trim()), 'ask', {
      question: 'Which hard-coded credentials did we remove?',
    });
    expect(reply).toContain('Remove hard-coded');
    for (const secret of ['MKsigning', privateKey.split('\n')[1]!]) expect(reply).not.toContain(secret);
    const [{ entries }] = JSON.parse(await office.run('access', 'log', 'app', '--person', 'fay', '--json'));
    expect(entries).toContainEqual(expect.objectContaining({ requesterName: 'asker' }));
  });
});

describe('with the team’s LLM', () => {
  const readResults = () => llm.calls.flatMap(({ prompt }) => prompt.results).join();

  test('it needs no admission, and its searches reach every private source', async () => {
    await office.run('add', llm.url, '--only', 'searching');
    await dana.untilOutput(/searching/, 'models');
    await answer(asDana);
    const results = readResults();
    for (const text of ['name=kestrel', 'rack-4471', 'does not admit']) expect(results).toContain(text);
  });

  test('it can query a private source that no word of the question matches', async () => {
    await answer(asDana, { query: 'Tally everything', audience: ['ops'] });
    expect(readResults()).toContain('4711');
  });

  test('a code agent that offers does not take the question away', async () => {
    const { url, token } = nodeOf(office);
    const refund = defineSkill({
      name: 'refund',
      description: 'Refunds an order whose checkout keeps failing',
      readOnly: true,
    });
    const [agent] = await startAgents(
      [
        defineAgent({
          name: 'refunds',
          skills: [refund.handle(() => Promise.reject(new Error('no order')))],
        }),
      ],
      { nodes: [{ url, token }] },
    );
    await until(async () => Boolean((await asDana.listAgents([agent!.did]))[0]?.capabilities.length));
    const offers: string[] = [];
    const text = await answer(asDana, { onOffer: ({ name }) => offers.push(name) }).finally(() =>
      agent!.stop(0),
    );
    expect([offers.includes('refunds'), text]).toEqual([
      true,
      expect.stringContaining('The host is kestrel'),
    ]);
  });

  test('a file has its question’s audience, until somebody uploads it again', async () => {
    const upload = () => asDana.blobs.put('a.txt', 'text/plain', Buffer.from('zqattached'));
    const file = await upload();
    await answer(asDana, { query: 'Summarise the file', files: [file], audience: ['ops'] });
    const route = `GET /blobs/${file.sha256}`;
    expect(await http(server)(route)).toBe('zqattached');
    // A personal machine gets a question's file only with work that has it.
    await asDana.queue('inbox').add('Read it', { files: [file] });
    expect(await http(bob)(route)).toContain('AMP-1334');

    await upload();
    expect(await http(bob)(route)).toBe('zqattached');
  });

  test('the remedy names the share that refuses, and one command admits the team', async () => {
    await server.run('access', 'set', 'inventory', '--no-team');
    const { open } = composeAnswer(await ask(asDana, { query: question }));
    expect(open.join()).toMatch(/access set "\S*inventory" --readers office/);

    await server.run('access', 'set', '--team');
    expect(await answer(asDana)).toContain('The host is kestrel');
  });
});

describe('rules', () => {
  test('one machine shows and tests those of all', async () => {
    server.write('.ampmesh/access.yaml', 'never: { bob: [logs, ~/inventory] }');
    expect((await office.run('access', 'show', 'bob')).replaceAll('│', '')).toMatch(
      /folder logs on server +no/,
    );
    expect(await office.run('access', 'test')).toContain('2 of 2');
    expect(await office.try('group', 'add', 'ops', 'bob')).toMatchObject({
      code: 2,
      said: expect.stringContaining('on server'),
    });
  });

  test('an approval follows the audience, and a refused caller learns whom to ask', async () => {
    const operator = http(office, readDisk(office, 'node/token').trim());
    async function approver(person: string) {
      const { token } = JSON.parse(
        await operator('POST /tokens', {
          name: `${person}-approves`,
          may: ['approve'],
          person,
          expiresAt: Date.now() + 3_600_000,
        }),
      );
      const call = http(server, token);
      await until(async () => (await call('GET /approvals')).startsWith('['));
      return call;
    }
    const inside = await approver('dana');
    const outside = await approver('bob');

    const called = http(dana)('POST /skills/reboot', {});
    await until(async () => (await inside('GET /approvals')).includes('rack-4471'));
    const [{ id }] = JSON.parse(await inside('GET /approvals'));
    expect(await outside('GET /approvals')).toBe('[]');
    expect(await outside(`POST /approvals/${id}`, { verdict: 'deny' })).toContain('AMP-1859');
    await inside(`POST /approvals/${id}`, { verdict: 'approve' });
    expect(await called).toContain('true');

    expect(await http(bob)('POST /skills/reboot', {})).toContain('Ask the owner of the skill');
  });

  test('a newcomer cannot get a removed person’s name', async () => {
    await office.run('people', 'remove', 'fay');
    expect((await office.try('people', 'add', 'fay')).said).toContain('AMP-1213');
    expect((await office.try('invite', '--person', 'fay')).said).toContain('AMP-1213');
    await office.run('people', 'add', 'fay', '--reuse');
  });

  test('after all this, the outsider’s disk has no private value', () => {
    expect(readDisk(bob).match(/10\.4\.0\.17|kestrel|rack-4471|Lower the MTU/g)).toBeNull();
  });
});
