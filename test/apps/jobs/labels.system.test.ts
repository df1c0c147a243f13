/** `ask --each --vote`, `trial --learn`, `agents` and `why` from the command line, on three real nodes. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { parse } from 'csv-parse/sync';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { serveModel } from '../../../client.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { bin } from '../../harness/command.ts';
import { nodesAsProcesses, untilKnown } from '../../harness/nodes.ts';
import { isLong } from '../../tiers.ts';

const mesh = nodesAsProcesses();
const itemCount = isLong ? 2_000 : 240;
const kindOf = (number: number) => (number % 2 === 0 ? 'bug' : 'feature');
const stops: (() => void)[] = [];
let callCount = 0;
const prompts = new Set<string>();
/** While it is set, every LLM fails, and this collects the jobs' spaces. */
let failedJobs: Set<string> | undefined;

beforeAll(async () => {
  await mesh.startSome(3);
  const agents = await Promise.all(
    ['careful', 'steady', 'sloppy'].map(async (name, at) => {
      const agent = await mesh.attach(at, name, [{ text: 'Sorts tickets' }]);
      async function call({ prompt }: { prompt: string }) {
        const number = Number(/ticket (\d+)/.exec(prompt)![1]);
        callCount += 1;
        prompts.add(prompt);
        if (failedJobs !== undefined) throw new Error('The server is down.');
        if (prompt.includes('forbidden')) {
          throw new AmpError('AMP-1507', 'It answered 400.', { isFinal: true, isRefused: true });
        }
        const isWrong = name === 'sloppy' && number % 3 === 0;
        const choice = kindOf(number + Number(isWrong));
        // One server ignores the schema.
        return { text: name === 'steady' ? `${choice}.` : JSON.stringify({ choice }), tokenCount: 10 };
      }
      const audit = async (_: unknown, { id }: { id: string }) => void failedJobs?.add(id);
      stops.push(serveModel(agent, { can: 'Sorts tickets', models: [{ name, call }], audit }));
      return agent;
    }),
  );
  for (const agent of agents) await untilKnown(agent, agents);
});
afterAll(async () => {
  for (const stop of stops) stop();
  await mesh.stop();
});

/** `onProgress` is called with the process when the first job's results are saved. */
async function run(words: readonly string[], onProgress?: (child: ReturnType<typeof spawn>) => void) {
  const { agentUrl, agentToken } = mesh.nodes[0]!;
  const env = {
    ...process.env,
    AMPMESH_HOME: join(mesh.folder, 'home'),
    AMPMESH_NODE: agentUrl,
    AMPMESH_TOKEN: agentToken,
  };
  const child = spawn(process.execPath, [bin, ...words], { cwd: mesh.folder, env });
  let errors = '';
  child.stderr.on('data', (piece) => {
    const hadProgress = errors.includes('are done.');
    errors += piece;
    if (!hadProgress && errors.includes('are done.')) onProgress?.(child);
  });
  const [output, [code]] = await Promise.all([text(child.stdout), once(child, 'close')]);
  return { code, output, errors };
}

function writeTickets(count: number): readonly string[] {
  const tickets = Array.from({ length: count }, (_, at) => `Sort ticket ${at}, "café"`);
  writeFileSync(join(mesh.folder, 'tickets.txt'), tickets.join('\r\n'));
  return tickets;
}
const label = [
  'ask',
  'Sort tickets',
  '--attach',
  'tickets.txt',
  '--each',
  'line',
  '--options',
  'bug,feature',
];
const csvPath = () => join(mesh.folder, 'ampmesh-out', 'labels.csv');
const readRows = (): Record<string, string>[] => parse(readFileSync(csvPath()), { bom: true, columns: true });

test('a checked table, saved with semicolons, teaches the mesh who is right', async () => {
  writeTickets(36);
  expect(await run([...label, '--vote', '3'])).toMatchObject({ code: 0 });
  const rows = readRows();
  expect(rows.map(({ dissent }) => dissent!.includes('sloppy'))).toEqual(rows.map((_, at) => at < 12));
  expect((await run(['trial', '--cases', csvPath(), '--learn'])).errors).toContain('has no cases');
  const saved = [Object.keys(rows[0]!), ...rows.map((row) => Object.values({ ...row, checked: 'x' }))];
  writeFileSync(
    csvPath(),
    saved.map((row) => row.map((cell) => `"${cell.replaceAll('"', '""')}"`).join(';')).join('\n'),
  );
  const trial = await run(['trial', '--cases', csvPath(), '--learn', '--json']);
  expect([trial.code, JSON.parse(trial.output).agents.at(-1)]).toMatchObject([
    0,
    { name: 'sloppy', score: 24 / 36 },
  ]);
  // The trial measures the very prompts that labelling uses.
  expect(prompts.size).toBe(36);
  expect((await run(['agents'])).output).toMatch(/sloppy[ │]+65 %[ │]+36 \(36 known\)[ │]+[▁-█]{20}/);
  writeFileSync(csvPath(), readFileSync(csvPath(), 'utf8').replace(/(ticket 2, [^;]*;)"bug"/, '$1"feature"'));
  writeTickets(37);
  expect(await run(label)).toMatchObject({ code: 0, errors: expect.stringContaining('Keeping 36 labels') });
  expect(readRows().find(({ text }) => text!.includes('ticket 2,'))).toMatchObject({
    label: 'feature',
    checked: 'x',
  });
  const again = await run(['trial', '--cases', csvPath(), '--learn', '--json']);
  expect(JSON.parse(again.output)).toMatchObject({ caseCount: 1 });
  const asked = await run([
    'ask',
    `Sort ticket 3.${' It is long.'.repeat(100)}`,
    '--options',
    'bug,feature',
    '--json',
  ]);
  expect(JSON.parse(asked.output)).toMatchObject({
    answer: expect.stringMatching(/^feature\n/),
    confidence: expect.any(Number),
  });
  expect((await run(['why'])).output).toMatch(/sloppy[ │]+reserve/);
  expect(await run(['rate', 'bad'])).toMatchObject({ code: 0 });
});

test('the rows of Excel’s Unicode text are the items, and their columns are kept', async () => {
  const table = '\ufeffid\ttext\r\n007\t"Sort ticket 2,\nplease"\r\n008\tSort ticket 5\r\n';
  writeFileSync(join(mesh.folder, 'tickets.txt'), table, 'utf16le');
  expect(await run([...label, '--fresh'])).toMatchObject({ code: 0 });
  expect(
    readRows()
      .map((row) => `${row['input: id']} ${row.label}`)
      .sort(),
  ).toEqual(['007 bug', '008 feature']);
});

test('rows that the provider refuses give exit code 1 and a reason, and the others their labels', async () => {
  const isRefused = (at: number) => at >= 2 && at < 5;
  const tickets = Array.from(
    { length: 9 },
    (_, at) => `Sort ticket ${at}${isRefused(at) ? ' forbidden' : ''}`,
  );
  writeFileSync(join(mesh.folder, 'tickets.txt'), tickets.join('\n'));
  const { code, errors } = await run([...label, '--fresh']);
  expect([code, errors]).toEqual([1, expect.stringContaining('6 of 9 items are labelled')]);
  const rows = readRows().sort((a, b) => a.text!.localeCompare(b.text!));
  expect(rows.map((row) => row.label || row.problem)).toEqual(
    tickets.map((_, at) => (isRefused(at) ? expect.stringContaining('It answered 400') : kindOf(at))),
  );
});

test('a run ends after one job if all voters have given up', async () => {
  writeTickets(5);
  failedJobs = new Set();
  const { code, errors } = await run([...label, '--out', 'down']);
  const jobCount = failedJobs.size;
  failedJobs = undefined;
  expect([code, errors, jobCount]).toEqual([1, expect.stringContaining('The server is down.'), 1]);
});

test('a run that is killed continues, and a killed node loses and repeats no item', {
  timeout: 1_800_000,
}, async () => {
  const tickets = writeTickets(itemCount);
  await run(label, (child) => child.kill('SIGKILL'));
  const { code, errors } = await run(label, () => void mesh.nodes[1]!.kill());
  expect([code, errors]).toEqual([0, expect.stringMatching(/Continuing: [1-9]\d+ of/)]);
  const rows = readRows();
  expect(rows.map((row) => `${row.text} ${row.label}`).sort()).toEqual(
    tickets.map((ticket, at) => `${ticket} ${kindOf(at)}`).sort(),
  );
  console.log(`${rows.length} items in ${callCount} calls`);
});
