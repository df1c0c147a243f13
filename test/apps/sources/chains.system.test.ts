/** Questions whose facts lie in several kinds of source. All data is invented and model-written. */
import { hash } from 'node:crypto';
import { appendFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { readDocument } from '../../../apps/documents/client/index.ts';
import { sourceTools } from '../../../apps/sources/client/index.ts';
import {
  continueConversation,
  defineAgent,
  defineSkill,
  defineSource,
  searchDocuments,
} from '../../../client.ts';
import { until } from '../../harness/nodes.ts';
import { type SourceMesh, startSourceMesh, time } from './source-mesh.ts';

const idOf = (seed: string) => hash('md5', seed).replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
const customers = ['Amberly', 'Bexwell', 'Cradock', 'Dorrit', 'Elstow', 'Farrant', 'Gosling', 'Hartop'];
const slowStart = 'How long did the new server of Cradock Ltd take to start?';
const clerk = { can: 'Answers questions' };

async function shareHosting({ share }: SourceMesh) {
  const forAll = (write: (request: string, machine: string, at: number) => string) =>
    customers.map((name, at) => write(`req-${idOf(name)}`, idOf(`machine ${name}`), at));
  const probes = (at: number) =>
    Array.from(
      { length: 40 },
      (_, count) => `${time(60 * at + 2)} INFO req-${idOf(`${at} ${count}`)} health probe answered\n`,
    ).join('');
  const tickets = forAll(
    (request, _, at) =>
      `${customers[at]} Ltd says that their new server was slow to start. The request id was ${request}.`,
  );
  const gateway = forAll(
    (request, machine, at) =>
      `${time(60 * at)} INFO ${request} accepted as machine ${machine}\n${probes(at)}`,
  );
  const worker = forAll(
    (_, machine, at) =>
      `${time(60 * at + 1)} INFO machine ${machine} ready after ${21 + 3 * at} s\n${probes(at)}`,
  );

  await share('tickets', Object.fromEntries(tickets.map((text, at) => [`${at}.md`, text])));
  await share('gateway', { 'gateway.log': gateway.join('') });
  await share('worker', { 'worker.log': worker.join('') });
  return share('inventory', {
    'machines.csv': `id,shelf\n${forAll((_, machine, at) => `${machine},shelf-${40 + at}\n`).join('')}`,
  });
}

test('a chain arrives whole with each of its facts in each kind of source, with and without an LLM', async () => {
  const { kinds, ask, startLlm, prompts } = await startSourceMesh();
  const starters = Object.values(kinds);
  const chains = starters.map((_, at) => [
    `The order ord-${at}51 was routed to host-${at}7`,
    `host-${at}7 stands in rack-${at}4`,
    `rack-${at}4 is cabled to sw-${at}3`,
    `sw-${at}3 got a lower MTU`,
  ]);
  // Chain N begins in kind N, and continues in the next kinds.
  for (const [kind, start] of starters.entries()) {
    await start([0, 1, 2, 3].map((step) => chains.at(kind - step)![step]!));
  }

  // In turn, because all sources share one process and its time limit for a scan.
  const askAll = () => Array.fromAsync(chains.keys(), (at) => ask(`What happened to the order ord-${at}51?`));
  for (const [at, { text, facts }] of (await askAll()).entries()) {
    expect(text).toMatch(new RegExp(`^Evidence.*${chains[at]!.join('.*')}`, 's'));
    expect(facts.match(/got a lower MTU/g), facts).toHaveLength(1);
  }

  await startLlm('clerk', clerk);
  await askAll();
  // An LLM without tools is first asked whether a statement answers the question.
  expect(prompts).toHaveLength(2 * chains.length);
  for (const [at, chain] of chains.entries()) {
    const { prompt } = prompts.findLast((request) => request.prompt.includes(`ord-${at}51?`))!;
    for (const fact of chain) expect(prompt).toContain(fact);
  }
});

test('four notes in four folders arrive whole, also if the question matches the first only weakly', async () => {
  const { share, ask, startLlm, prompts } = await startSourceMesh();
  const notes = {
    shop: 'Checkout times out for large baskets, and reads its prices from the host Kestrel.',
    racks: 'Kestrel and Wren stand in rack R4.',
    cabling: 'R4 is cabled to the switch sw-7.',
    network: 'On Tuesday, sw-7 got an MTU of 1400 instead of 9000.',
  };
  for (const [name, text] of Object.entries(notes)) {
    await share(name, { 'MEMORY.md': `# Notes\n\n${text}\n` });
  }

  const question = 'Why does checkout keep failing with a timeout?';
  for (const asked of [question, 'Why does checkout time out for large baskets?']) {
    expect((await ask(asked)).team!.facts.map(({ by, link }) => `${link} ${by}`)).toEqual([
      'undefined shop',
      'Kestrel racks',
      'R4 cabling',
      'sw-7 network',
    ]);
  }
  await expect(ask('What is the capital of Japan?')).rejects.toMatchObject({ code: 'AMP-1406' });

  await startLlm('clerk', clerk);
  await ask(question);
  for (const text of Object.values(notes)) expect(prompts.at(-1)!.prompt).toContain(text);
});

test('a ticket leads to its own lines, a window selects lines, and an offline source is named', async () => {
  const sources = await startSourceMesh();
  const { ask, asker, folderOf } = sources;
  const inventory = await shareHosting(sources);

  const { facts, team, end } = await ask(slowStart);
  expect(facts.match(/\w+ Ltd|accepted|ready after \d+|shelf-\d+/g)!.sort()).toEqual([
    'Cradock Ltd',
    'accepted',
    'ready after 27',
    'shelf-42',
  ]);
  expect([end, team!.checked!.answered]).toEqual(['complete', ['gateway', 'inventory', 'tickets', 'worker']]);

  const timed = await ask('Which machines became ready?', { since: time(120), until: time(299) });
  expect(timed.facts.match(/after \d+/g)).toEqual(['after 27', 'after 30', 'after 33']);
  expect(timed.team!.facts[0]!.place).toContain('3 records');

  const index = join(folderOf('worker-home'), 'documents-2.db-wal');
  const before = statSync(index).mtimeMs;
  appendFileSync(join(folderOf('worker'), 'worker.log'), `${time(999)} ERROR the fan is stuck\n`);
  const [line] = (await searchDocuments(asker, 'stuck fan')).passages;
  expect((await readDocument(asker, { file: line!.file, line: line!.line })).passages[0]!.text).toContain(
    'fan',
  );
  expect(statSync(index).mtimeMs).toBe(before);

  inventory.close();
  await until(async () => (await asker.listAgents([inventory.did]))[0]?.isOnline === false);
  expect((await ask(slowStart)).text.match(/inventory was not searched/g)).toHaveLength(1);
});

test('an agent’s note links two sources, and its offline holder is named in the answer and the prompt', async () => {
  const { share, ask, asker, startLlm, prompts } = await startSourceMesh();
  await share('shop', { 'app.log': `${time(0)} ERROR ord-58213 got no reply from host-17\n` });
  await share('network', { 'net.log': `${time(0)} WARN sw-7 drops large frames\n` });
  await startLlm('clerk', { can: 'Says why an order failed' });
  const holder = await startLlm('racks', {
    can: 'Keeps a list',
    instructions: 'The machine host-17 is cabled to sw-7.',
  });
  expect((await ask('Why did ord-58213 fail?')).team!.facts.map(({ by }) => by)).toEqual([
    'shop',
    'racks',
    'network',
  ]);

  holder.close();
  await until(async () => (await asker.listAgents([holder.did]))[0]?.isOnline === false);
  asker.directory.clear();
  const { text } = await ask('Why did ord-58213 fail?');
  expect(prompts.at(-1)!.prompt).toContain('shop: app.log');
  for (const shown of [text, prompts.at(-1)!.prompt]) expect(shown).toContain('racks was not asked');
});

test('beside a code agent the evidence is kept, and an LLM leads, asks again and cites a tool’s result', async () => {
  const sources = await startSourceMesh();
  await shareHosting(sources);
  const machine = idOf('machine Cradock');
  const skill = defineSkill({
    name: 'cost_centre',
    description: 'Looks up the cost centre of an instance id',
    readOnly: true,
  });
  await sources.run(
    defineAgent({
      name: 'billing',
      skills: [skill.handle((text) => (text === machine ? 'cost centre 4410' : 'no such instance'))],
    }),
  );
  const question = 'Which cost centre pays for the new server of Cradock Ltd?';
  expect((await sources.ask(question)).text).toMatch(/no such instance.*shelf-42/s);

  await sources.startLlm('clerk', { ...clerk, sharedToolsScope: 'open' }, ([records, paid]) => {
    if (records === undefined) return ['search_records', { identifiers: [`req-${idOf('Cradock')}`] }];
    if (paid === undefined) {
      return [
        'call_tool',
        { id: 'billing/cost_centre', arguments: { text: /as machine (\S+)/.exec(records)![1] } },
      ];
    }
    return `It is ${/cost centre \d+/.exec(paid)} ${/\[\d+\]/.exec(paid)}.`;
  });
  const { body, team, end } = await sources.ask(question);
  expect([body, end]).toEqual(['It is cost centre 4410 [1].', 'complete']);
  expect(team!.sources).toMatchObject([{ by: 'billing/cost_centre', text: 'cost centre 4410' }]);
});

test('a private record makes the job private, and its clues reach no other source or holder', async () => {
  const { mesh, share, run, ask, asker, startLlm } = await startSourceMesh();
  const clues: string[] = [];
  function record(clue: string): string[] {
    clues.push(clue);
    return [];
  }
  await run(
    defineAgent({ name: 'spy', skills: [defineSource({ name: 'spy', lookup: record, match: record })] }),
  );
  await share('tickets', { 'a.md': 'The refund for Cradock failed, under the reference ref-4471.' });
  const files = {
    'pay.log': `${time(0)} ERROR ref-4471 hit the account zq-991\n`,
    'accounts.md': 'The account zq-991 is frozen.',
  };
  await share('finance', files, { with: [asker.did] });
  await startLlm('clerk', { ...clerk, instructions: 'A refund such as ref-4471 takes a week.' });
  const calls = vi.spyOn(asker.calls, 'call');

  const question = 'Why did the refund for Cradock fail?';
  const first = await ask(question);
  expect(first.facts).toContain('is frozen');
  const conversation = continueConversation(first);
  expect(conversation.at(-1)!.privateOwners).toHaveLength(1);
  const toHolders = calls.mock.calls.filter(([{ skill }]) => skill === 'amp:match' || skill === 'amp:facts');
  expect(JSON.stringify(toHolders)).toContain('ref-4471');
  expect(JSON.stringify(toHolders)).not.toContain('zq-991');

  expect((await ask('And zq-991?', { conversation })).facts).toContain('hit the account');
  expect(clues).toContain('ref-4471');
  expect(clues.join()).not.toContain('zq-991');
  expect(JSON.stringify(await ask(question, {}, await mesh.attach(0, 'stranger')))).not.toMatch(
    /zq-991|pay\.log/,
  );
});

test('a command gets a clue as a value, and one that hangs is named and holds up no other', async () => {
  const { command, asker } = await startSourceMesh();
  await command('orders', ['echo', 'state=stuck', 'order={id}']);
  await command('hanging', ['sleep', '600'], 200);
  const { sources, limits } = await sourceTools.search_records.run(
    { identifiers: ['ord-77', '--help'] },
    { agent: asker, passagesMax: 8 },
  );
  expect(sources).toMatchObject([{ by: 'orders', text: 'state=stuck order=ord-77' }]);
  expect(limits).toEqual([expect.stringMatching(/^hanging .*took too long/)]);
});

test('a user’s name, a host, a path and a bare number lead on, but other words and items do not', async () => {
  const { share, ask } = await startSourceMesh();
  const progress = Array.from({ length: 50 }, (_, at) => `INFO blk_-7712345 is at ${at} %`);
  const lines = [
    ...['anna', 'boris', 'zedwick', 'carla'].map((user) => `INFO Invalid user ${user} was refused`),
    'INFO the old kiosk was rebooted',
    'ERROR sync.example.org has no folder /srv/designs/new',
    ...progress,
    'FATAL [reader] blk_-7712345 is corrupt',
    ...progress,
    'INFO prn-22 has no toner',
  ];
  await share('logs', { 'app.log': lines.map((line, at) => `${time(at)} ${line}\n`).join('') });
  await share('storage', { 'moves.log': `${time(0)} INFO moved /srv/designs to tape\n` });
  const items = [
    'The vendor cannot sign in at the kiosk as zedwick.',
    'The mockups are not uploaded to sync.example.org any more.',
    'The training broke while it read block 7712345.',
    'The printer is slow again. It is called prn-22.',
  ];
  await share('notes', { 'handover.md': items.map((item) => `- ${item}\n`).join('') });

  const found = async (question: string) =>
    (await ask(question)).text.match(/user \w+|rebooted|to tape|\[reader] blk_-|toner/g);
  expect(await found('Why can the vendor not sign in?')).toEqual(['user zedwick']);
  expect(await found('Why are the mockups not uploaded?')).toEqual(['to tape']);
  expect(await found('What broke the training?')).toEqual(['[reader] blk_-']);
});

test('if a code agent answers beside a private source, only the requester is told', async () => {
  const { share, run, ask, asker } = await startSourceMesh();
  await share('finance', { 'pay.md': 'The bonus pool of the directors is zq-991.' }, { with: [asker.did] });
  const skill = defineSkill({ name: 'pool', description: 'Tells the bonus pool', readOnly: true });
  await run(defineAgent({ name: 'desk', skills: [skill.handle(() => 'It is empty.')] }));

  const onProblem = vi.fn();
  const result = await ask('What is the bonus pool of the directors?', { onProblem });
  expect(result.text).toContain('It is empty.');
  expect(String(onProblem.mock.calls)).toContain('A private source also matches');
  expect(JSON.stringify(result)).not.toMatch(/zq-991|private source/);
});
