/** A scripted LLM queries attached tables with the real engine, beside a shared file of the same name. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { composeAnswer } from '../../../apps/jobs/answer/index.ts';
import { ask } from '../../../apps/jobs/ask/index.ts';
import { type ModelRequest, serveModel } from '../../../apps/llm/agent/index.ts';
import { attachmentReader } from '../../../apps/sources/attachment-reader.ts';
import { type Agent, requestTask } from '../../../client.ts';
import { nodesInProcess } from '../../harness/nodes.ts';
import { startOwner, untilRankedFirst, writeFiles } from './owners.ts';

const mesh = nodesInProcess();
const stops: (() => unknown)[] = [];
const can = 'Counts the bolts in a file';
const stock = 'bin,bolts\nA,15\nB,25\nC,35\n';
const sum = { file: 'stock.csv', sql: 'SELECT sum(bolts) FROM t' };
/** The arguments of a query, or a reply without one. */
let script: object | string;
let asker: Agent;
let lead: Agent;

async function call({ schema, turns = [] }: ModelRequest) {
  const [result] = turns.flatMap((turn) => turn.results);
  const reply = (text: string) => ({ text, tokenCount: 1 });
  if (schema !== undefined) return reply('{"plan":{"action":"answer"}}');
  if (typeof script === 'string') return reply(script);
  if (result === undefined) return { ...reply(''), calls: [{ id: 'c', name: 'query_table', input: script }] };
  return reply(`There are ${/^\d+$/m.exec(result)?.[0] ?? result} ${/\[\d+\]/.exec(result)?.[0] ?? ''}.`);
}

beforeAll(async () => {
  const node = await mesh.start();
  asker = await mesh.attach(node, 'asker');
  lead = await mesh.attach(node, 'lead', [{ text: can }]);
  const models = [{ name: 'scripted', tools: true, call }];
  stops.push(serveModel(lead, { can, models, attachmentReader, search: true }));
});

afterAll(async () => {
  await Promise.all(stops.map((stop) => stop()));
  await mesh.stop();
});

const attach = (name: string, text: string | Buffer) => asker.blobs.put(name, 'text/csv', Buffer.from(text));

async function askAbout(text: string | Buffer, reply: typeof script) {
  script = reply;
  const files = [await attach('stock.csv', text)];
  return composeAnswer(await ask(asker, { query: 'How many bolts are in this file?', files }));
}

test('an attached table is queried in a mesh without shared folders, also if it exceeds the context window', async () => {
  const rows = Array.from({ length: 9_000 }, (_, at) => `bin ${at},3`);
  expect(await askAbout(`bin,bolts\n${rows.join('\n')}`, sum)).toMatchObject({
    outcome: 'answered',
    body: 'There are 27000 [1].',
  });
});

test('the answer has the notice about an attached table’s totals', async () => {
  const births = readFileSync(new URL('./tables/births.csv', import.meta.url));
  expect((await askAbout(births, { ...sum, sql: 'SELECT sum(Births) FROM t' })).text).toContain(
    'their neighbours',
  );
});

test('long labels do not push the cause out of that notice', async () => {
  const births = readFileSync(new URL('./tables/births.csv', import.meta.url), 'utf8');
  const long = births.replaceAll(
    /(?<=\n[^,]*)(?=,)/g,
    ' and the waters that surround it with their harbours',
  );
  expect((await askAbout(long, { ...sum, sql: 'SELECT sum(Births) FROM t' })).text).toMatch(
    /counts values several times.*row 2.*…/,
  );
});

test.each([
  ['There are 85 bolts.', 'partial'],
  ['Bin B has 25 bolts.', 'answered'],
])('the numbers of "%s" are checked against the attached table', async (reply, outcome) => {
  expect((await askAbout(stock, reply)).outcome).toBe(outcome);
});

test('an attached table comes before a shared one of the same name, unless the call names the owner', async () => {
  const agent = await mesh.attach(mesh.nodes[0]!, 'store');
  const folder = writeFiles(join(mesh.folder, 'shared'), { 'stock.csv': 'bin,bolts\nA,10\nB,20\nC,30\n' });
  stops.push((await startOwner(agent, join(mesh.folder, 'home'), { folder })).stop);
  await untilRankedFirst(asker, 'stock bin bolts', agent);
  expect(await askAbout(stock, sum)).toMatchObject({ outcome: 'answered', body: 'There are 75 [1].' });
  expect((await askAbout(stock, { ...sum, owner: 'store' })).text).toMatch(/are 60.*not the attached one/s);
  script = sum;
  const attachments = [await attach('stock.csv', stock)];
  const result = await requestTask(asker, lead.did, 'Count the bolts', { attachments });
  expect(JSON.stringify(result)).toContain('There are 75');
});
