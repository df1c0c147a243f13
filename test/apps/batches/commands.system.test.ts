/** `ampmesh call --each`, `ampmesh run` and their HTTP routes, as people use them on a real node. */
import { parse } from 'csv-parse/sync';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { openFlows } from '../../../apps/workflows/index.ts';
import { until } from '../../harness/nodes.ts';
import { type Office, openOffice, readLines } from './office.ts';

let office: Office;
let people: Record<'ada' | 'bob', Awaited<ReturnType<Office['addPerson']>>>;
const ampmesh = (line: string, variables?: NodeJS.ProcessEnv) => office.ampmesh(line.split(' '), variables);

/** As a German Excel saves it, with a column that the skill does not take. */
const tickets =
  '\uFEFFId;Text;Amount;Is urgent\r\n1;=SUM(A1);1,5;yes\r\n2;"broken; Größe";2.000,25;\r\n3;plain;3;no\r\n';

beforeAll(async () => {
  office = await openOffice(1);
  people = { ada: await office.addPerson('ada'), bob: await office.addPerson('bob') };
  await office.startWorker();
  office.write('tickets.csv', tickets);
}, 120_000);
afterAll(() => office.stop());

test('a table runs, its failure is explained and retried, and the results are text in the order of the inputs', async () => {
  const first = await ampmesh('call label --each tickets.csv --name night --budget calls=50 --out out.csv');
  expect(first).toMatchObject({ code: 1, stderr: expect.stringContaining('left out: Id') });
  expect(first.stderr).toContain('2 done, 1 failed');
  expect(parse(office.read('out.csv'), { bom: true, columns: true })).toMatchObject([
    {
      number: '1',
      'input.isUrgent': 'true',
      state: 'done',
      'output.label': "'=SUM(A1)",
      'output.twice': '3',
    },
    { number: '2', 'input.text': 'broken; Größe', state: 'failed', error: 'the ticket is broken' },
    { number: '3', state: 'done', 'output.twice': '6', calls: '1', tokens: '100' },
  ]);

  expect((await ampmesh('run show night')).stdout).toMatch(
    /clerk\W+2\W+200[\s\S]*1\W+2\W+the ticket is broken/,
  );
  expect((await ampmesh('run show night --input 2')).stdout).toMatch(/trace +[\da-f]{32}[\s\S]*2000\.25/);
  expect(readLines((await ampmesh('run result night --failed')).stdout)).toMatchObject([{ number: 2 }]);
  expect(await ampmesh('call label --each tickets.csv --name night')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('Nothing was run again'),
  });

  office.write('starts.log.repaired', '');
  expect(await ampmesh('run retry night --out out.jsonl')).toMatchObject({ code: 0 });
  expect(readLines(office.read('out.jsonl')).map(({ output }) => output.twice)).toEqual([3, 4000.5, 6]);
  expect(office.provider.calls).toHaveLength(3);
});

test('--keep carries a column that the skill does not take into the results', async () => {
  const { stdout, stderr } = await ampmesh('call label --each tickets.csv --keep id');
  expect(readLines(stdout).map(({ kept }) => kept)).toEqual([{ id: '1' }, { id: '2' }, { id: '3' }]);
  expect(stderr).not.toContain('left out');
});

test('a version in staging is compared with production', async () => {
  await office.startWorker({ AMPMESH_ENVIRONMENT: 'staging' }, '!');
  expect(await ampmesh('call label --each tickets.csv --name trial --environment staging')).toMatchObject({
    code: 0,
  });

  const { stdout } = await ampmesh('run show night trial');
  expect(stdout).toContain('1 input has another result, and 2 the same.');
  expect(stdout).toMatch(/label~staging[^\n]*3 LLM calls[\s\S]*Größe!/);
});

test('a bad line starts nothing, and a spent budget exits with 6', async () => {
  office.write('bad.jsonl', '{"text": "a", "amount": 1}\n\n{"text": "b", "amount": "many"}\n');
  expect(await ampmesh('call label --each bad.jsonl --name bad')).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('Line 3 of bad.jsonl'),
  });
  expect((await ampmesh('run list')).stdout).not.toContain('bad:');

  office.write('invoices.txt', 'a\nb\nc\nd\n');
  const paused = await ampmesh('call pay --each invoices.txt --name pay --budget calls=3');
  expect(paused.code).toBe(6);
  expect(readLines(paused.stdout).map(({ state }) => state)).toEqual(['done', 'done', 'done', 'waiting']);
  expect(await ampmesh('run cancel pay')).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('cancelled'),
  });
  expect(await ampmesh('run retry pay --budget calls=4')).toMatchObject({ code: 0 });
  expect(office.listStarts().sort()).toEqual(['a', 'b', 'c', 'd']);
});

test('a durable call shows its parts, its trace and its bill, and an input of a batch its steps', async () => {
  const id = (await ampmesh('call review fine --key ada --detach')).stdout.trim();
  expect(await ampmesh(`run result ${id}`)).toEqual({ code: 0, stdout: 'fine 1\n', stderr: '' });

  const { stdout } = await ampmesh(`run show ${id}`, { AMPMESH_TOKEN: office.mesh.nodes[0]!.token });
  expect(stdout).toMatch(/trace +[\da-f]{32}/);
  expect(stdout).toMatch(/first: clerk: .*"label": ?"fine"/);
  expect(stdout).toMatch(/clerk\W+1\W+100/);
  expect((await ampmesh('run list')).stdout).toMatch(/call\W+review for ada/);

  office.write('reviews.csv', 'customer,text\nada,again\nbob,new\n');
  const batch = await ampmesh('call review --each reviews.csv --key customer --name reviews');
  expect(readLines(batch.stdout).map(({ output }) => output)).toEqual(['again 2', 'new 1']);
  expect((await ampmesh('run show reviews --input 2')).stdout).toMatch(/formCoalition\W+Label it/);
});

test('over HTTP, a token starts and reads its own batch, and no other', async () => {
  const { ada, bob } = people;
  const as = (person: typeof ada, route: string, body?: unknown, headers = {}) =>
    office.request(route, person.AMPMESH_TOKEN, body, headers);
  const inputs = [1, 2, 3].map((amount) => ({ text: 'web', amount }));

  const started = await as(ada, 'POST /skills/label/batches', { inputs, name: 'web' });
  expect(started.status).toBe(202);
  const path = started.headers.get('location');
  expect(await (await as(ada, `GET ${path}?waitMs=50000`)).json()).toMatchObject({
    state: 'done',
    batch: { bill: { calls: 3 } },
  });
  expect(readLines(await (await as(ada, `GET ${path}/results?after=1&count=1`)).text())).toMatchObject([
    { number: 2, output: { twice: 4 } },
  ]);
  expect(await (await as(ada, `GET ${path}/results`, undefined, { accept: 'text/csv' })).text()).toContain(
    'output.twice',
  );
  expect((await as(ada, 'POST /skills/label/batches', { inputs: [{ text: 1 }] })).status).toBe(400);
  expect(await (await as(ada, 'GET /runs')).json()).toMatchObject({ runs: [{ name: 'web', payer: 'ada' }] });

  for (const route of [
    `GET ${path}`,
    `GET ${path}/results`,
    `POST ${path}/cancel`,
    `POST ${path}/retry`,
    `DELETE ${path}`,
    'GET /runs/night',
  ]) {
    expect([route, (await as(bob, route)).status]).toEqual([route, 404]);
  }
  expect(await (await as(bob, 'GET /runs')).json()).toEqual({ runs: [] });
  expect(await ampmesh('run show night', bob)).toMatchObject({ code: 1 });

  expect((await as(ada, 'DELETE /runs/web')).status).toBe(204);
  expect((await as(ada, `GET ${path}`)).status).toBe(404);
});

test('over HTTP, a retry changes only what it names, and repeats an unknown input only with force', async () => {
  const ask = async (route: string, body?: unknown) =>
    (await office.request(route, people.ada.AMPMESH_TOKEN, body)).json();
  const follow = () => ask('GET /runs/late?waitMs=50000');
  const countStarts = () => office.listStarts().filter((invoice) => invoice === 'endless').length;
  const terms = { name: 'late', timeoutMs: 2_000, budget: { calls: 5, cost: 3 } };
  await ask('POST /skills/pay/batches', { inputs: ['endless'], ...terms });
  await follow();

  const changes = { budget: { calls: 9 }, concurrency: 2 };
  expect(await ask('POST /runs/late/retry', changes)).toMatchObject({ unknownCount: 1 });
  expect((await follow()).batch).toMatchObject({ budget: { calls: 9, cost: 3 }, concurrency: 2 });
  expect(countStarts()).toBe(1);

  expect(await ask('POST /runs/late/retry', { force: true })).toMatchObject({ unknownCount: 0 });
  await follow();
  expect(countStarts()).toBe(2);
});

test('the command says what a retry leaves, refuses a schedule with effects, and deletes a batch', async () => {
  const operator = { AMPMESH_TOKEN: office.mesh.nodes[0]!.token };
  office.write('endless.txt', 'endless\n');
  await ampmesh('call pay --each endless.txt --name slow --timeout 1s');
  expect((await ampmesh('run retry slow --detach')).stderr).toContain('leaves 1 input');

  const words = ['call', 'pay', '--each', 'endless.txt', '--name', 'mails', '--cron', '0 2 1 1 *'];
  expect(await office.ampmesh(words, operator)).toMatchObject({ stderr: expect.stringContaining('--force') });
  expect(await office.ampmesh([...words, '--force'], operator)).toMatchObject({ code: 0 });

  expect(await ampmesh('run delete slow')).toMatchObject({ code: 0 });
  expect((await ampmesh('run list')).stdout).not.toContain('slow');
});

test('a schedule is listed, and removed by its name', async () => {
  const operator = { AMPMESH_TOKEN: office.mesh.nodes[0]!.token };
  const words = ['call', 'label', '--each', 'tickets.csv', '--name', 'yearly', '--cron', '0 2 1 1 *'];
  expect(await office.ampmesh(words, operator)).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('next at'),
  });
  expect((await ampmesh('run list', operator)).stdout).toMatch(/yearly:\w+\W+schedule/);

  expect(await ampmesh('run cancel yearly', operator)).toMatchObject({ code: 0 });
  expect((await ampmesh('run list', operator)).stdout).not.toContain('yearly');
});

test.each(['payroll', 'ledger'])(
  'the audience of %s sees the owner of a batch, and never its runner',
  async (skill) => {
    const call = async (variables?: NodeJS.ProcessEnv) =>
      readLines((await ampmesh(`call ${skill} --each invoices.txt`, variables)).stdout)[0];

    expect(await call(people.ada)).toMatchObject({ state: 'done', output: 'ada' });
    for (const other of [people.bob, undefined]) {
      expect(await call(other)).toMatchObject({
        state: 'failed',
        error: expect.stringContaining('not in its audience'),
      });
    }
  },
);

test('Python starts a batch, follows it and reads its results', async () => {
  const program = `import asyncio, json
from ampmesh import Agent
async def main():
    runs = Agent("starter").runs
    await runs.start_batch("label", [{"text": "py", "amount": n} for n in range(3)], name="py", budget={"calls": 2})
    states = [(await runs.follow("py"))["state"]]
    await runs.retry("py", budget={"calls": 3})
    states += [(await runs.follow("py"))["state"]]
    outputs = [one["output"]["twice"] async for one in runs.results("py")]
    await runs.delete("py")
    print(json.dumps([states, outputs, [run["name"] for run in await runs.list()]]))
asyncio.run(main())`;

  expect(JSON.parse(await office.runPython(program))).toEqual([['paused', 'done'], [0, 2, 4], []]);
});

test('approvals lists more waiting workflows than ask at a node, and approve reaches each', async () => {
  const operator = { AMPMESH_TOKEN: office.mesh.nodes[0]!.token };
  const flows = openFlows(await office.mesh.attach(0, 'starter'));
  const numbers = Array.from({ length: 135 }, (_, at) => at);
  const list = async () => JSON.parse((await ampmesh('approvals --json', operator)).stdout);

  for (const number of numbers) {
    await flows.start({ name: `buy-${number}`, steps: { approve: { person: `Buy ${number}?` } } });
  }
  await until(async () => (await list()).length >= numbers.length);
  const listed: { id: string; question: string; run?: string }[] = await list();
  expect(listed.map(({ question }) => Number(/Buy (\d+)\?/.exec(question)?.[1])).sort()).toEqual(
    numbers.toSorted(),
  );

  const beyond = listed.find(({ run }) => run !== undefined)!;
  expect(await ampmesh(`approvals approve ${beyond.id}`, operator)).toMatchObject({ code: 0 });
  expect(await ampmesh(`run follow ${beyond.run}`, operator)).toMatchObject({ code: 0 });
}, 120_000);
