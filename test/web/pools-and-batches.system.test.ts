/** Models, Costs, a batch's page and Overview in Chromium on three machines. The commands and the mock's log are the oracle. */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import * as z from 'zod';
import { defineAgent, defineSkill, type RunningAgent } from '../../index.ts';
import { moneyText } from '../../web/ui/parts/format.ts';
import { hasChromium, inspectThemes, launchBrowser, tabTo, watchFaults } from './browser.ts';
import { answerFromSources } from './company-model.ts';
import { patience, readRows } from './compare-with-commands.ts';
import { type ConsoleScene, skills, startConsoleScene } from './console-scene.ts';
import { callRoute, linkOf } from './scene.ts';

const order = defineSkill({
  name: 'order',
  description: 'Places an order',
  input: z.object({
    customer: z.string(),
    items: z.array(z.object({ product: z.string(), count: z.int() })),
    address: z.object({ street: z.string() }).optional(),
    remark: z.string().nullable(),
    wraps: z.array(z.enum(['paper', 'ribbon'])),
  }),
});
const shout = defineSkill({ name: 'shout', description: 'Writes in capitals', readOnly: true });

describe.runIf(hasChromium)('pools and batches', { timeout: 200_000 }, () => {
  let scene: ConsoleScene;
  let grower: RunningAgent;
  let browser: Browser;
  let page: Page;
  let faults: string[];

  const region = (name: string | RegExp) => page.getByRole('region', { name, exact: true });
  const link = (name: string | RegExp) => page.getByRole('main').getByRole('link', { name, exact: true });
  const press = (name: string) => page.getByRole('button', { name, exact: true }).last().click();
  const open = (place: string) => page.goto(`${page.url().split('#')[0]}#/${place}`);
  const inspect = async (name: string) => faults.push(...(await inspectThemes(page, name)));
  const readJson = async (...words: string[]) => JSON.parse(await scene.office.run(...words, '--json'));
  const expectFigure = (name: string, text: string) =>
    page
      .locator('.figure', { has: page.locator('.figure-name').getByText(name, { exact: true }) })
      .locator('.big')
      .getByText(text, { exact: true })
      .waitFor();
  const readBill = () =>
    scene.llm.calls.reduce((sum, call) => sum + 3 * call.promptTokens + 15 * call.answerTokens, 0) / 1e6;
  const countOpenCalls = () => scene.llm.calls.filter(({ endedAtMs }) => endedAtMs === undefined).length;

  beforeAll(async () => {
    scene = await startConsoleScene();
    grower = await scene.grow();
    browser = await launchBrowser();
    page = await browser.newPage({ viewport: { width: 1280, height: 900 } });
    page.setDefaultTimeout(patience.timeout);
    faults = watchFaults(page, scene.nodeOf(scene.office).httpUrl);
    await page.goto(await linkOf(scene.nodeOf(scene.office), 'olga'));
    await page.getByRole('heading', { name: 'Overview' }).waitFor();
  }, 400_000);
  afterEach(() =>
    expect(faults.splice(0).filter((fault) => !/status of 40[04]|net::ERR_/.test(fault))).toEqual([]),
  );
  afterAll(async () => {
    await browser?.close();
    await scene?.stop();
  });

  async function expectPoolOfLog(): Promise<void> {
    await open('models');
    await page.getByText(new RegExp(`last hour: ${scene.llm.calls.length}\\scalls, 0\\srefusals`)).waitFor();
    const { pools } = await (await callRoute(scene.nodeOf(scene.office), '/page/pools?period=day')).json();
    const [usage] = await readJson('models', 'usage', '--by', 'model');
    expect(pools[0].servers[0].sums).toMatchObject({ calls: usage.calls, outputTokens: usage.outputTokens });
  }

  test('while calls run, the pages say what limits the batch, which inputs run, and only what is spent', async () => {
    await grower.call(skills.draft, 'A call outside any run');
    const released = Promise.withResolvers<void>();
    const text = 'We are looking into it.';
    scene.world.reply = () => ({ text, heldUntil: released.promise });

    const inputs = scene.office.write(
      'slow.txt',
      Array.from({ length: 40 }, (_, at) => `Ticket ${at + 1}`).join('\n'),
    );
    await scene.office.run(
      'call',
      'draft',
      '--each',
      inputs,
      '--name',
      'slow',
      '--budget',
      'cost=100',
      '--concurrency',
      '2',
      '--timeout',
      '10m',
      '--detach',
    );
    await open('runs/slow');
    const [, limit] = /limited by (.*)/.exec(
      await scene.office.untilOutput(/limited by its concurrency/, 'run', 'show', 'slow'),
    )!;
    await region('Speed')
      .getByText(`Limited by ${limit!.replaceAll('`', '')}`)
      .waitFor();

    await tabTo(page, /^Run more at once$/);
    for (const useless of ['', '1', '100000']) {
      await page.getByLabel('Inputs at once').fill(useless);
      await page.keyboard.press('Enter');
      await page.locator('dialog input:invalid').waitFor();
    }
    await page.getByLabel('Inputs at once').fill('16');
    await page.keyboard.press('Enter');
    await page.getByRole('dialog').waitFor({ state: 'detached' });
    await scene.office.untilOutput(/retriedAt/, 'run', 'show', 'slow', '--json');
    // The new concurrency begins when the running inputs have ended.
    const spent = readBill();
    scene.world.reply = () => ({ text, heldUntil: new Promise(() => undefined) });
    released.resolve();
    await region('Speed')
      .getByText(/^16\sinputs running/)
      .waitFor();

    await link('Running').click();
    await expect.poll(async () => (await readRows(page, 'Inputs')).length, patience).toBe(16);
    const { slowest } = (await readJson('run', 'show', 'slow')).batch;
    expect((await readRows(page, 'Inputs')).map((row) => row.slice(0, 3))).toEqual(
      slowest.map(({ number }: { number: number }) => [String(number), 'Running', `Ticket ${number}`]),
    );
    await region('Speed').getByText('Limited by the slots of the model’s servers').waitFor();
    await page.getByRole('button', { name: 'Run fewer at once' }).waitFor();
    await inspect('running-batch');
    await link('Waiting').click();
    await expect
      .poll(async () => (await readRows(page, 'Inputs')).map(([number]) => Number(number)), patience)
      .toEqual(Array.from({ length: 22 }, (_, at) => at + 19));

    const [model] = await readJson('models');
    expect(model.running).toBe(countOpenCalls());
    await open('models');
    await expectFigure('Busy slots', `${model.running} of ${model.slots}`);
    await expectFigure('Waiting calls', String(model.waiting));
    await open('costs');
    await expectFigure('Today', moneyText(spent));
  });

  test('after a cancellation, the run, Costs, the budget and the commands have one figure', async () => {
    await open('runs/slow');
    await press('Cancel the run');
    await press('Cancel the run');
    await page.getByText('Cancelled', { exact: true }).waitFor();
    await expect.poll(countOpenCalls, patience).toBe(0);
    scene.world.reply = () => ({ text: 'We are looking into it.' });

    const [ofRun] = await readJson('models', 'usage', '--by', 'run');
    const [total] = await readJson('models', 'usage', '--by', 'model');
    expect(ofRun.calls).toBe(scene.llm.calls.length - 1);
    // A cancelled call states no usage, so its tokens are estimated.
    expect(total.cost / readBill()).toBeGreaterThan(0.5);
    expect(total.cost / readBill()).toBeLessThan(2);
    await expectFigure('Cost', moneyText(ofRun.cost));

    await open('costs?days=1');
    await expectFigure('Today', moneyText(total.cost));
    await region('Budgets')
      .getByText(`${moneyText(total.cost)} of $5.00`)
      .waitFor();
    await expectPoolOfLog();
  });

  test('Costs says who spent what today on which run, and that adds up', async () => {
    const [person] = await readJson('models', 'usage', '--by', 'person');
    const [ofRun] = await readJson('models', 'usage', '--by', 'run,person');
    await open('costs?days=1');
    await region('By person').getByRole('link', { name: ofRun.caller }).click();
    await page.getByText(`The calls of ${person.caller}`).waitFor();

    await open('costs?days=1&by=run');
    await expect
      .poll(
        async () =>
          (await readRows(page, 'By run')).map(([name, who, calls]) => [
            name!.split('\n')[0],
            who,
            Number(calls),
          ]),
        patience,
      )
      .toEqual([
        ['slow', ofRun.caller, ofRun.calls],
        ['Outside runs', expect.any(String), 1],
      ]);
    await inspect('costs-by-run');
  });

  test('a pause offers its remedy, in the Inbox too, and the download equals the command’s file', async () => {
    await scene.office.try('call', 'draft', '--each', 'slow.txt', '--name', 'thrifty', '--budget', 'calls=4');
    await open('inbox');
    await region('Batch thrifty waits for you').getByRole('link').click();
    await region('This batch has paused').getByText('its budget is used up').waitFor();
    await press('Raise the budget');
    await page.keyboard.press('Tab');
    await page.getByLabel('Total budget in LLM calls').press('Enter');
    await page.getByRole('status').getByText('40 done').waitFor();
    await region('Speed')
      .getByRole('img', { name: /^Inputs done a/ })
      .waitFor();

    const [saved] = await Promise.all([page.waitForEvent('download'), press('Download CSV')]);
    await scene.office.run('run', 'result', 'thrifty', '--out', 'all.csv');
    expect(readFileSync(await saved.path(), 'utf8')).toBe(
      readFileSync(join(scene.office.home, 'all.csv'), 'utf8'),
    );
    expect((await fetch(saved.url())).status).toBe(401);

    await open('runs?show=done');
    await expect
      .poll(async () => (await readRows(page, 'Done runs')).map(([name]) => name!.split('\n')[0]), patience)
      .toEqual(['thrifty']);
    await page.getByLabel('Filter by name').fill('thri');
    await link('thrifty').click();
    await page.goBack();
    expect(await page.getByLabel('Filter by name').inputValue()).toBe('thri');
  });

  test('Models keeps its figures through a restart of the server’s machine, and names it while it is away', async () => {
    await expectPoolOfLog();
    await inspect('models');
    await scene.gpu.run('down');
    await page.getByText('so their servers are missing: gpu').waitFor();
    await scene.gpu.run('up', '--detach');
    await scene.office.untilOutput(/mini-4/, 'models');
    await expectPoolOfLog();
  });

  test('two batches without right answers are compared by their results', async () => {
    let suffix = '';
    await scene.run(scene.office, [
      defineAgent({
        name: 'crier',
        skills: [shout.handle((text) => text.toUpperCase() + (text.endsWith('7') ? suffix : ''))],
      }),
    ]);
    await scene.office.run('call', 'shout', '--each', 'slow.txt', '--name', 'plain');
    suffix = '!';
    await scene.office.run('call', 'shout', '--each', 'slow.txt', '--name', 'loud');

    await open('runs/plain');
    await link('Compare').click();
    await page.getByRole('checkbox', { name: 'loud' }).check();
    await expect
      .poll(() => readRows(page, /^4\sinputs with another result/), patience)
      .toEqual([7, 17, 27, 37].map((at) => [`Ticket ${at}`, `TICKET ${at}`, `TICKET ${at}!`]));
    await inspect('compare-results');
  });

  test('a waiting workflow is listed once, its denial is no fault, and its approver has one name', async () => {
    const flow = scene.office.write('buy.yaml', 'name: Buy\nsteps:\n  approve: { person: "Buy chairs?" }\n');
    const notices = region('Needs attention').getByRole('listitem');
    await scene.office.run('flow', 'run', flow, '--detach');
    await open('now');
    await expect.poll(() => notices.filter({ hasText: 'Buy chairs?' }).count(), patience).toBe(1);
    await open('inbox');
    await link(/^(Open its run|Answer on its page)$/).click();
    await press('Deny');
    await region('Steps').getByText('Denied by olga (operator)').waitFor();
    await page.getByRole('status').getByText('Denied', { exact: true }).waitFor();

    await open('now');
    await region('Latest runs').getByText('Denied').waitFor();
    expect(await notices.filter({ hasText: 'Buy' }).count()).toBe(0);
  });

  test('a failing skill leaves Overview when it is dismissed or repaired, and a person’s budget fails no agent', async () => {
    const notice = region('Needs attention').getByRole('listitem').filter({ hasText: 'billing' });
    const fail = () => expect(grower.call(skills.charge, 'card')).rejects.toThrow();
    for (let count = 0; count < 3; count++) await fail();
    await open('now');
    await notice.getByRole('button', { name: 'Dismiss' }).click();
    expect(await notice.count()).toBe(0);
    await fail();
    await notice.waitFor();

    await scene.run(scene.office, [
      defineAgent({
        name: 'clerk',
        skills: [
          defineSkill({ name: 'note', description: 'Writes a note' }).handle((text, self) => self.llm(text)),
        ],
      }),
    ]);
    const dana = await addPerson('dana');
    const { id } = await (
      await callRoute(dana, '/page/skill-calls', { act: 'call', skill: 'note', input: 'word '.repeat(2_000) })
    ).json();
    await expect
      .poll(async () => (await (await callRoute(dana, `/page/skill-calls/${id}`)).json()).error, patience)
      .toMatch(/budget/);

    scene.world.isBroken = false;
    for (let count = 0; count < 3; count++) await grower.call(skills.charge, 'card');
    await notice.waitFor({ state: 'detached' });
    expect(await region('Needs attention').textContent()).not.toContain('clerk');
  });

  test('a form has fields for nested and optional values, keeps its input, and works by keyboard', async () => {
    const ordering = order.handle(async (input, self) => {
      const slot = await self.askUser('When?', { schema: z.object({ day: z.string(), hour: z.int() }) });
      return JSON.stringify({ input, slot, floor: await self.askUser('Which floor?') });
    });
    await scene.run(scene.office, [defineAgent({ name: 'shop', skills: [ordering] })]);
    await open('agents/shop');
    for (let count = 0; count < 3; count++) await press('Add to items');
    for (const [at, product] of ['tea', 'wrong', 'cups'].entries()) {
      await page.getByLabel(`items › ${at + 1} › product`).fill(product);
      await page.getByLabel(`items › ${at + 1} › count`).fill(String(at + 1));
    }
    await press('Remove items › 2');
    await page.getByLabel('Include address').check();
    await page.getByLabel('address › street').fill('High Street');
    await page.getByLabel('ribbon').check();
    await page.getByLabel('customer').fill('Ada');
    await page.keyboard.press('Enter');

    const call = page.getByRole('group', { name: 'The latest call' });
    await call.getByLabel('day').fill('Monday');
    await inspect('nested-form');
    await call.getByLabel('hour').fill('9');
    await page.keyboard.press('Enter');
    await page.getByLabel('Your answer').and(page.locator(':focus')).waitFor();
    await page.keyboard.type('Second\n');

    const items = [
      { product: 'tea', count: 1 },
      { product: 'cups', count: 3 },
    ];
    const input = {
      customer: 'Ada',
      items,
      address: { street: 'High Street' },
      remark: null,
      wraps: ['ribbon'],
    };
    const readBlock = async (name: string) =>
      JSON.parse((await call.getByRole('group', { name }).textContent())!);
    expect(await readBlock('Output')).toEqual({ input, slot: { day: 'Monday', hour: 9 }, floor: 'Second' });

    await open('runs');
    await page.goBack();
    expect(await page.getByLabel('items › 2 › product').inputValue()).toBe('cups');
    await call.getByText('What was sent').click();
    expect(await readBlock('Sent value')).toEqual(input);

    await press('Call');
    await call.getByLabel('day').waitFor();
    await press('Stop');
    await call.getByRole('status').getByText('Stopped').waitFor();
    expect(await call.textContent()).not.toContain('Failed');
  });

  test('after a private folder is removed, a follow-up quotes nothing from it', async () => {
    const secret = '81,234';
    const ada = await addPerson('ada');
    scene.world.reply = answerFromSources;
    await scene.office.run('add', scene.llm.url, '--name', 'local', '--only', 'mini-4');
    await scene.gpu.run('remove', 'provider');
    await scene.office.run(
      'add',
      dirname(scene.office.write('payroll/pay.md', `The salary of Ida Berg is ${secret} euros.`)),
      '--with',
      'ada',
    );
    await expect
      .poll(
        async () => (await callRoute(ada, '/page/search', { text: 'salary of Ida Berg' })).text(),
        patience,
      )
      .toContain(secret);

    const readChat = async (chat: string) =>
      (await (await callRoute(ada, `/page/chats/${chat}`)).text()).trim();
    async function ask(question: string, chat?: string): Promise<string> {
      const asked = await (await callRoute(ada, '/page/chats', { act: 'ask', question, chat })).json();
      // The reply ends with the turn.
      await readChat(asked.chat);
      return asked.chat;
    }
    const chat = await ask('What is the salary of Ida Berg?');
    await ask('Is the salary of Ida Berg in euros?', chat);
    expect(await readChat(chat)).toContain(secret);
    expect(JSON.stringify(scene.llm.calls)).toContain(secret);

    await scene.office.run('remove', 'payroll');
    await expect.poll(() => readChat(chat), patience).not.toContain(secret);
    const callCount = scene.llm.calls.length;
    await ask('Repeat the salary of Ida Berg.', chat);
    expect(scene.llm.calls.length).toBeGreaterThan(callCount);
    expect(JSON.stringify(scene.llm.calls.slice(callCount)) + (await readChat(chat))).not.toContain(secret);
  });

  async function addPerson(name: string) {
    const node = scene.nodeOf(scene.office);
    const terms = { name, person: name, may: ['join'], expiresAt: Date.now() + 3_600_000 };
    return { httpUrl: node.httpUrl, token: (await (await callRoute(node, '/tokens', terms)).json()).token };
  }
});
