/** Two versions are scored and compared on a real node: in the terminal, over HTTP, in Python and in the web UI. */
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { hasChromium, inspectThemes, launchBrowser, watchFaults } from '../../web/browser.ts';
import { linkOf } from '../../web/scene.ts';
import { type Office, openOffice } from '../batches/office.ts';

let office: Office;
const ampmesh = (line: string) => office.ampmesh(line.split(' '));

/** The skill answers with the text. Its new version adds an "s" if the amount is large. */
const tickets = Array.from({ length: 12 }, (_, at) => ({
  text: at === 11 ? 'broken' : `<b>ticket ${at}</b>`,
  amount: at < 8 ? 5_000 : 1,
  label: `<b>ticket ${at}</b>`,
}));
const toLines = (rows: readonly object[]) => rows.map((row) => JSON.stringify(row)).join('\n');

beforeAll(async () => {
  office = await openOffice(1);
  await Promise.all([office.startWorker(), office.startWorker({ AMPMESH_ENVIRONMENT: 'staging' }, 's')]);
  office.write('first.json', JSON.stringify(tickets.slice(0, 10), null, 2));
  office.write('all.jsonl.gz', gzipSync(toLines(tickets)));
}, 180_000);
afterAll(() => office.stop());

test('added rows are paid for, and the others are reused', async () => {
  await ampmesh('call label --each first.json --name first --keep label');
  const { stderr } = await ampmesh(
    'call label --each all.jsonl.gz --name old --keep label --reuse first --out old.parquet',
  );

  expect(stderr).toMatch(/reuses 10 of 12 results[\s\S]*11 done, 1 failed/);
  expect(office.provider.calls).toHaveLength(11);
  expect(await ampmesh('call label --each first.json --reuse first --environment staging')).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('another skill or environment'),
  });
});

test('a worse version fails with --min, and its differing rows are shown', async () => {
  await ampmesh('call label --each all.jsonl.gz --name new --keep label --repeat 2 --environment staging');
  const { code, stdout } = await ampmesh('run show old new --expect label --min 0.8');

  expect(code).toBe(99);
  expect(stdout).toMatch(/old\W+12\W+91\.7 % \(64\.6 to 98\.5\).*11 LLM calls/);
  expect(stdout).toMatch(/new\W+12\W+25 % \(8\.9 to 53\.2\)\W+-66\.7 points \(-98 to -35\.4\), worse\W+2\W/);
  expect(stdout).toMatch(/right: <b>ticket 7<\/b>.*wrong: <b>ticket 7<\/b>s/);
});

test.each([
  ['old new', 99],
  ['new old', 0],
  ['old old', 0],
  ['old', 2],
])('with --no-worse, the batches "%s" exit with %i', async (batches, code) => {
  expect(await ampmesh(`run show ${batches} --expect label --no-worse`)).toMatchObject({ code });
});

test('a finished batch says that nothing was run again', async () => {
  const callCount = office.provider.calls.length;
  const { stderr } = await ampmesh('call label --each first.json --name first --keep label');

  expect(stderr).toContain('Nothing was run again');
  expect(office.provider.calls).toHaveLength(callCount);
});

test('a judge scores each distinct result once', async () => {
  const { code, stdout } = await ampmesh('run show old new --expect label --judge judge --min 0.9 --json');
  const { batches, verdicts } = JSON.parse(stdout);

  expect([code, batches]).toMatchObject([0, [{ accuracy: 11 / 12 }, { accuracy: 11 / 12 }]]);
  const token = office.mesh.nodes[0]!.token;
  expect(await (await office.request(`GET /runs/${verdicts}`, token)).json()).toMatchObject({
    batch: { count: 19 },
  });
});

test('Python starts, judges and scores batches over HTTP', async () => {
  const program = `
import asyncio, json
from ampmesh import Agent

async def main():
    runs = Agent("scorer").runs
    inputs = [{"text": "a", "amount": 1}, {"text": "b", "amount": 1}]
    batch = await runs.start_batch("label", inputs, kept=[{"gold": "a"}, {"gold": "c"}], repeat=2)
    await runs.follow(batch)
    verdicts = await runs.judge([batch], "judge", expect="gold", field="label")
    await runs.follow(verdicts)
    print(json.dumps([await runs.score([batch], expect="gold", field="label", verdicts=used) for used in (None, verdicts)]))

asyncio.run(main())`;
  const scores = { batches: [{ count: 2, accuracy: 0.5 }], rows: [{ expected: 'c' }], rowCount: 1 };

  expect(JSON.parse(await office.runPython(program))).toMatchObject([scores, scores]);
}, 300_000);

test.runIf(hasChromium)(
  'the web UI shows the same comparison',
  async () => {
    const node = office.mesh.nodes[0]!;
    const browser = await launchBrowser();
    onTestFinished(() => browser.close());
    const page = await browser.newPage({ viewport: { width: 1280, height: 900 } });
    page.setDefaultTimeout(90_000);
    const faults = watchFaults(page, node.httpUrl);

    await page.goto(`${await linkOf(node)}&page=runs`);
    await page.getByRole('link', { name: 'Compare batches' }).click();
    for (const name of ['old', 'new']) await page.getByRole('checkbox', { name, exact: true }).check();
    await page.getByRole('option', { name: 'label' }).waitFor({ state: 'attached' });
    await page.getByLabel('Column with the right answers').selectOption('label');

    await page.getByText('-66.7 points (-98 to -35.4), worse').waitFor();
    await page.getByText('91.7 % (64.6 to 98.5)').waitFor();
    await page.getByText(/The cost of old includes 10\sreused results/).waitFor();
    await page.getByRole('columnheader', { name: 'Paid by this batch' }).waitFor();
    const rows = page.getByRole('region', { name: /8\scases with different scores/ });
    expect(await rows.getByRole('row').nth(1).innerText()).toMatch(
      /right\s+<b>ticket 0<\/b>\s+wrong\s+<b>ticket 0<\/b>s/,
    );
    expect([...(await inspectThemes(page, 'compare')), ...faults]).toEqual([]);

    // The page is drawn again several times meanwhile.
    const idField = page.getByLabel('Column with each row’s id');
    await idField.pressSequentially('ticket_number', { delay: 400 });
    expect(await idField.inputValue()).toBe('ticket_number');
  },
  300_000,
);
