/** Overview, Runs, Agents and Costs in real Chromium on three machines. The commands are the oracle. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { defineAgent, defineSkill, type RunningAgent } from '../../index.ts';
import { moneyText } from '../../web/ui/parts/format.ts';
import type { ServiceMachine } from '../harness/service-machine.ts';
import { hasChromium, inspectThemes, launchBrowser, tabTo, watchFaults } from './browser.ts';
import { compareWithCommands, parseLines, patience, readRows } from './compare-with-commands.ts';
import {
  type ConsoleScene,
  markup,
  skills,
  startConsoleScene,
  writeOrders,
  writeTickets,
} from './console-scene.ts';
import { callRoute, linkOf } from './scene.ts';

const probe = defineSkill({ name: 'probe', description: 'Measures soil moisture', readOnly: true });

describe.runIf(hasChromium)('the console', () => {
  let scene: ConsoleScene;
  let grower: RunningAgent;
  let browser: Browser;
  let page: Page;
  let faults: string[];
  const region = (name: string) => page.getByRole('region', { name, exact: true });
  const link = (name: string | RegExp) => page.getByRole('main').getByRole('link', { name, exact: true });
  const press = (name: string) => page.getByRole('button', { name, exact: true }).last().click();
  const go = (name: string) => page.getByRole('banner').getByRole('link', { name }).click();
  const open = (place: string) => page.goto(`${page.url().split('#')[0]}#/${place}`);
  const inspect = async (name: string) => faults.push(...(await inspectThemes(page, `console-${name}`)));

  async function download(): Promise<string> {
    const [saved] = await Promise.all([page.waitForEvent('download'), press('Download CSV')]);
    return readFileSync(await saved.path(), 'utf8');
  }

  async function signIn(machine: ServiceMachine): Promise<void> {
    const node = scene.nodeOf(machine);
    await page?.close();
    page = await browser.newPage({ viewport: { width: 1280, height: 900 } });
    page.setDefaultTimeout(patience.timeout);
    faults = watchFaults(page, node.httpUrl);
    await page.goto(await linkOf(node, 'olga'));
    await page.getByRole('heading', { name: 'Overview' }).waitFor();
  }

  beforeAll(async () => {
    scene = await startConsoleScene();
    browser = await launchBrowser();
    await signIn(scene.office);
  }, 300_000);
  // The browser logs each refusal of the node, and each request during its restart.
  afterEach(() =>
    expect(faults.splice(0).filter((fault) => !/status of 40[04]|net::ERR_/.test(fault))).toEqual([]),
  );
  afterAll(async () => {
    await browser?.close();
    await scene?.stop();
  });

  test('an empty mesh opens on its next steps, and each empty page says what to do', async () => {
    for (const line of ['agent new', 'add ollama', 'add ./notes', 'invite']) {
      await region('Next steps').getByText(`ampmesh ${line}`).waitFor();
    }
    await page.getByText('Nothing needs your attention').waitFor();
    await inspect('empty');
    for (const [name, words] of Object.entries({
      Runs: 'No runs yet',
      Agents: 'No agent runs here yet',
      Costs: 'No calls in this period',
    })) {
      await go(name);
      await page.getByText(words).waitFor();
    }
    await inspect('empty-costs');
    await open('timeline/100%');
    await page.getByText('This card is not among the latest entries').waitFor();
  });

  test('the pages follow a folder that is shared and removed, and speak of their own fields', async () => {
    const notes = join(scene.office.write('notes/tea.md', 'Tea is served at four in the garden.'), '..');
    await go('New chat');
    await page.getByText('No folder is shared with you').waitFor();
    await scene.office.run('add', notes, '--open');
    await page.getByText(/1\sfile in 1\sshared folder/).waitFor({ timeout: 20_000 });
    await page.getByText('No AI model is shared, so answers quote').waitFor();
    expect(await page.getByRole('button', { name: /^Summarise/ }).count()).toBe(0);

    await page.getByLabel('Your question').fill('Write a poem about lighthouses');
    await page.keyboard.press('Enter');
    await page.getByRole('article').getByText('No AI model is shared in this mesh').waitFor();
    await page.getByLabel('Your question').fill('When is tea served?');
    await page.keyboard.press('Enter');
    await page.getByRole('list', { name: 'Sources' }).waitFor();
    const chat = page.url();
    await press('Correct this');
    await page.getByLabel('What is the right answer').fill('It has moved to five.');
    await press('Save the correction');
    await page.getByText('Your correction is saved').waitFor();

    scene.office.write('logs/app.log', '2027-01-08T10:00:00Z INFO order 1 shipped\n');
    scene.office.write('logs/plants.md', 'The office plants are watered by Marta.');
    await scene.office.run('add', 'logs', '--open');
    await page.getByLabel('Your question').fill('Who waters the office plants?');
    await page.keyboard.press('Enter');
    await page.getByRole('article').last().getByText('by Marta').waitFor();
    expect(await page.getByRole('article').last().textContent()).not.toContain('Tea is served');
    await scene.office.run('remove', 'logs');

    await go('Access');
    await page
      .getByRole('region', { name: /\/notes$/ })
      .getByText(/^the machine office \(agent "olga"/)
      .first()
      .waitFor();

    await go('Shared');
    await page.getByLabel('Path of a folder').fill(' ');
    await press('Share the folder');
    await page.getByText('Fill in “Path of a folder”.').waitFor();
    await press('Stop sharing');
    expect(await scene.office.run('status')).toContain('notes');
    await press('Stop sharing');
    await page.getByText('Nobody shares a folder with you yet').waitFor({ timeout: 20_000 });

    await page.goto(chat);
    await page.getByRole('list', { name: 'Sources' }).getByRole('button').first().click();
    await page.getByText('Its folder is no longer shared').waitFor({ timeout: 8_000 });
    await press('Withdraw');
    await page.getByText('It was not withdrawn').waitFor();
    await go('Shared');
    await scene.office.run('add', notes, '--open');
    await region('Folders and other sources')
      .getByText(/1\sfile/)
      .waitFor({ timeout: 20_000 });
  });

  test('a question about the notes runs no skill that changes something', async () => {
    const bookings: string[] = [];
    const seat = defineSkill({ name: 'seat', description: 'Books a seat on a flight' });
    const booking = seat.handle((text) => String(bookings.push(text)));
    const [agent] = await scene.run(scene.office, [defineAgent({ name: 'airline', skills: [booking] })]);
    scene.office.write('notes/trip.md', 'We booked the flight to Lisbon. The hotel room is 412.');
    await scene.office.untilOutput(/412/, 'search', 'hotel room');

    await go('New chat');
    await page.getByLabel('Your question').fill('Which hotel room did we book for the flight to Lisbon?');
    await page.keyboard.press('Enter');
    await page.getByRole('button', { name: 'Regenerate' }).waitFor();
    expect((await page.getByRole('article').textContent())!.match(/room is 412/g)).toHaveLength(1);
    expect(bookings).toEqual([]);
    await agent!.retire(0);
  });

  test('a count over a table has all its rows, also in the download', async () => {
    scene.office.write('notes/orders.csv', writeOrders());
    await scene.office.untilOutput(/300/, 'query', 'SELECT count(*) FROM orders');

    await go('Explore');
    await page.getByText('No logs are shared with you. The tab SQL').waitFor();
    await link('SQL').click();
    await page
      .getByRole('textbox', { name: /SQL/ })
      .fill('SELECT region, count(*) n FROM orders GROUP BY 1 ORDER BY 1');
    await page.keyboard.press('Control+Enter');
    await page.getByRole('row', { name: 'south 150' }).waitFor();
    expect(await download()).toContain('north,150\r\nsouth,150');
  });

  test('an agent on another machine shows its calls, parts and ballots, and is found by each skill', {
    timeout: 400_000,
  }, async () => {
    grower = await scene.grow();
    await grower.formCoalition({ goal: 'Survey the farm', parts: { soil: probe.with('north') } });
    await grower.decide({ question: 'Water it?', options: ['yes', 'no'], voters: ['drone', 'rover'] });
    await grower.call(probe, 'south', { to: 'drone' });

    await go('Agents');
    for (const [skill, names] of Object.entries({ refund: ['billing'], probe: ['drone', 'rover'] })) {
      await page.getByLabel('Filter by name').fill(skill);
      await expect
        .poll(async () => (await readRows(page, /^\d+\sagent/)).map(([name]) => name), patience)
        .toEqual(names);
    }
    await link('drone').first().click();
    await expect
      .poll(() => region('Recent work').getByRole('listitem').allTextContents(), patience)
      .toEqual(
        [/call probe.*for grower · on gpu/, /ballot Water it\? → yes/, /part probe soil/].map((pattern) =>
          expect.stringMatching(pattern),
        ),
      );
    expect(await region('Skills').getByRole('listitem').count()).toBe(1);
    await inspect('agent');
  });

  test('a form made from the schema calls a skill, shows the nested agents and their question, and its command does the same', async () => {
    await open('agents/planner');
    await page.getByLabel('city').fill(`Porto's ${markup}`);
    await page.getByLabel('nights').fill('3');
    await page.getByLabel('travellers').fill('Ada\nBo');
    await page.getByLabel('nights').press('Enter');

    const call = page.getByRole('group', { name: 'The latest call' });
    await call.locator('.tree .tree').getByText('booker').waitFor();
    await inspect('call-form');
    await page.reload();
    await call.getByLabel('Your answer').fill('12');
    await page.keyboard.press('Enter');
    const output = await call.getByRole('group', { name: 'Output' }).textContent();
    expect(output).toContain(`Row 12 to Porto's ${markup}`);
    expect(output).toContain('"nights":3,"cabin":"economy","travellers":["Ada","Bo"]');
    await call.getByText('Which row?').waitFor();

    const line = await page.locator('.code-block pre').textContent();
    const shell = scene.office.spawnProgram([
      'sh',
      '-c',
      `ampmesh() { "${process.execPath}" "${scene.office.command}" "$@"; }; ${line} --answer 12`,
    ]);
    expect(
      Buffer.concat(await shell.stdout!.toArray())
        .toString()
        .trim(),
    ).toBe(output);
  });

  test('Overview names a failing skill with its error, and leads to it by keyboard', async () => {
    for (let count = 0; count < 21; count += 1) {
      await expect(grower.call(skills.charge, markup)).rejects.toThrow();
    }
    await expect(grower.call(skills.refund, 'lost', { key: 'kim' })).rejects.toThrow();

    await go('Overview');
    await region('Needs attention').getByText(`The bank has refused ${markup}`).waitFor();
    await link('Durable call refund for kim has failed').waitFor();
    await tabTo(page, /^billing is failing at charge$/);
    await region('Recent work').getByText('21 calls').waitFor();
    await region('Skills').getByText('0 done, 21 failed').waitFor();
    await inspect('failing-agent');
  });

  test('Overview names a failed workflow and a coalition’s failed part, each with its error', async () => {
    const flow = scene.office.write(
      'pay.yaml',
      'name: Pay\nsteps:\n  pay: { call: charge, input: card 7 }\n',
    );
    await scene.office.try('flow', 'run', flow);
    await go('Overview');
    const notices = region('Needs attention').getByRole('listitem');
    await notices.filter({ hasText: /Workflow Pay.* has failed.*The bank has refused card 7/ }).waitFor();

    const weigh = defineSkill({ name: 'weigh', description: 'Weighs the harvest', readOnly: true });
    const weighing = weigh.handle(() => Promise.reject(new Error('The scale is broken')));
    await scene.run(scene.gpu, [defineAgent({ name: 'scale', skills: [weighing] })]);
    await expect(
      grower.formCoalition({ goal: 'Sell', parts: { crop: weigh.with('wheat') } }),
    ).rejects.toThrow();
    await notices
      .filter({ hasText: /scale is failing at weigh.*The scale is broken/ })
      .getByRole('link')
      .click();
    await region('Recent work')
      .getByText(/^part weigh crop/)
      .first()
      .waitFor();

    // A node remembers 25 failures of a skill.
    for (let count = 0; count < 8; count += 1) await expect(grower.call(skills.charge, '')).rejects.toThrow();
    await open('agents/billing?failed=charge');
    await region('Recent work')
      .getByText(/^This list has 25 of 3\d\./)
      .waitFor();
  });

  test('Overview counts waiting runs of every kind, and a denial stays with its run', async () => {
    const flow = scene.office.write('buy.yaml', 'steps:\n  approve: { person: "Buy chairs?" }\n');
    const id = (await scene.office.run('flow', 'run', flow, '--detach')).trim();
    const refunded = grower.call(skills.refund, 'order 7', { key: 'ann' });
    await go('Overview');
    await expect
      .poll(() => page.locator('.figure', { hasText: 'Open runs' }).locator('.big').textContent(), patience)
      .toBe('2');

    await page.setViewportSize({ width: 390, height: 800 });
    await page.getByRole('link', { name: '2 waiting for you' }).waitFor();
    await page.setViewportSize({ width: 1280, height: 900 });

    await go('Runs');
    await link('refund for ann').click();
    await press('Deny');
    await region('Approval closed').getByText('You denied this.').waitFor();
    expect(await refunded).toBe('No refund was paid');
    await region('Result').getByText('No refund was paid').waitFor();
    await page.getByText(/^Denied by .*olga/).waitFor();
    await region('Bill by agent')
      .getByRole('row', { name: /^billing 1 / })
      .waitFor();
    await inspect('durable-call');

    await open(`flows/${id}`);
    await press('Approve');
    await region('Steps')
      .getByText(/^Approved by/)
      .waitFor();
    await inspect('workflow');
  });

  test('last night’s batch: its failures by error, one input, its cost, a retry and the download', {
    timeout: 300_000,
  }, async () => {
    const tickets = scene.office.write('tickets.csv', writeTickets(60));
    const terms = ['--name', 'night', '--budget', 'cost=2', '--out', 'first.csv'];
    await scene.office.try('call', 'triage', '--each', tickets, ...terms);

    await go('Overview');
    await link('Batch night has failures').waitFor();
    await link('Batch night has failures').click();
    const { batch } = JSON.parse(await scene.office.run('run', 'show', 'night', '--json'));
    expect(batch.counts).toMatchObject({ done: 56, failed: 4 });
    await expect
      .poll(() => region('Failures by error').getByRole('listitem').allTextContents(), patience)
      .toEqual(
        [/^3\sinputs.*no such customer/, /^1\sinput.*attachment/].map((pattern) =>
          expect.stringMatching(pattern),
        ),
      );
    await page
      .locator('.figure', { hasText: 'Cost' })
      .getByText(moneyText(batch.bill.cost), { exact: true })
      .waitFor();
    await link('Next page →').click();
    await link('26').waitFor();
    await inspect('batch');

    await link('26').click();
    await region('Bill by agent').getByText('writer').waitFor();
    await inspect('input');
    await page.goBack();

    scene.world.isBroken = false;
    const callCount = scene.llm.calls.length;
    await press('Retry the failures');
    await page.getByRole('dialog').getByRole('button', { name: 'Retry the failures' }).dblclick();
    await page.getByRole('status').getByText('60 done').waitFor();
    await page.getByText(/ · retried .* · then took/).waitFor();
    await page.locator('main:focus').waitFor();
    expect(scene.llm.calls.length).toBe(callCount + 4 * 2);

    await scene.office.run('run', 'result', 'night', '--out', 'all.csv');
    expect(await download()).toBe(readFileSync(join(scene.office.home, 'all.csv'), 'utf8'));
  });

  test('a batch whose budget is spent is named, resumed with more, and cancelled', async () => {
    const terms = ['--name', 'thrifty', '--budget', 'calls=4', '--concurrency', '1'];
    await scene.office.try('call', 'triage', '--each', 'tickets.csv', ...terms);
    await go('Costs');
    await region('Budgets').getByText('4 of 4 LLM calls').waitFor();
    await go('Overview');
    await link('Batch thrifty has paused').click();
    await link('Waiting').click();
    await expect
      .poll(async () => (await readRows(page, 'Inputs'))[0]?.slice(0, 2), patience)
      .toEqual(['3', 'Waiting']);

    await press('Resume');
    await press('Back');
    await page.locator('button:focus', { hasText: 'Resume' }).press('Enter');
    const total = page.getByLabel('Total budget in LLM calls');
    // 60 inputs take 120 calls.
    expect(Number(await total.inputValue())).toBeGreaterThan(120);
    await total.fill('4');
    await page.keyboard.press('Enter');
    const refusal = page.getByRole('dialog').getByText('The budget is a total');
    await refusal.waitFor();
    await inspect('resume');
    expect(await refusal.isVisible()).toBe(true);
    await total.fill('8');
    await page.keyboard.press('Enter');
    await page.getByText(/^Budget: 8 of 8/).waitFor();

    await press('Cancel the run');
    await press('Cancel the run');
    await page.getByText('Cancelled', { exact: true }).waitFor();
  });

  test('a retry says that it leaves unknown inputs, and a batch is deleted', async () => {
    let callCount = 0;
    const mailing = defineSkill({ name: 'mail', description: 'Sends a mail' }).handle(async (_text, self) => {
      if (++callCount === 1) await self.sleep(60_000);
      return 'sent';
    });
    await scene.run(scene.office, [defineAgent({ name: 'mailer', skills: [mailing] })]);
    scene.office.write('mails.txt', 'ada\n');
    await scene.office.try('call', 'mail', '--each', 'mails.txt', '--name', 'mails', '--timeout', '2s');
    await go('Runs');
    await link('mails').click();

    await press('Retry the failures');
    await page.getByText(/It leaves 1\sinput/).waitFor();
    await page.getByLabel('Also run the inputs that may have acted already').check();
    await page.getByRole('dialog').getByRole('button', { name: 'Retry the failures' }).click();
    await page.getByRole('status').getByText('1 done').waitFor();
    expect(callCount).toBe(2);

    await press('Delete');
    await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click();
    await page.waitForURL(/#\/runs$/);
    expect(await scene.office.run('run', 'list')).not.toContain('mails');
  });

  test('the operator retries a workflow that was started in a terminal', async () => {
    let isBroken = true;
    const ordering = defineSkill({ name: 'reorder', description: 'Places an order' }).handle(() => {
      if (isBroken) throw new Error('The shop is closed');
      return 'placed';
    });
    await scene.run(scene.office, [defineAgent({ name: 'buyer', skills: [ordering] })]);
    const text = 'name: Restock\nsteps:\n  order: { call: reorder, input: seeds }\n';
    await scene.office.try('flow', 'run', scene.office.write('restock.yaml', text));

    isBroken = false;
    await go('Runs');
    await link(/Restock/).click();
    await press('Retry');
    await page.getByRole('dialog').getByRole('button', { name: 'Retry' }).click();
    await page.getByRole('status').getByText('Done').waitFor();
    expect(await scene.office.run('run', 'result', 'Restock')).toContain('placed');
  });

  test('a person without operate sees nobody else’s inputs, errors or costs, and her own budget', async () => {
    const dana = {
      ...scene.nodeOf(scene.office),
      token: (await scene.office.run('people', 'add', 'dana', '--yes')).trim(),
    };
    const made = await callRoute(scene.nodeOf(scene.office), '/tokens', {
      name: 'eye',
      may: ['ask', 'watch'],
      expiresAt: Date.now() + 600_000,
    });
    const watcher = { ...dana, token: (await made.json()).token };
    const [batch] = parseLines(await scene.office.run('run', 'list', '--json')).filter(
      ({ name }) => name === 'night',
    );
    const run = `/page/runs/${encodeURIComponent(batch.id)}`;
    const paths = [
      ...['/page/health', '/page/runs', '/page/agents/billing/work', '/page/agents/drone/work'],
      ...[
        run,
        `${run}?bill`,
        `${run}/inputs`,
        `${run}/inputs/17`,
        `${run}/results`,
        '/shared-models/usage?by=day,agent',
      ],
    ];
    const secrets = /The bank|no such customer|invoice|Water it|Refund order|"cost":0\.0/;
    const readAll = (who: typeof dana, all: string[]) =>
      Promise.all(all.map(async (path) => (await callRoute(who, path)).text()));
    expect((await readAll(scene.nodeOf(scene.office), paths)).filter((text) => !secrets.test(text))).toEqual(
      [],
    );
    for (const who of [dana, watcher]) {
      expect(
        (await readAll(who, [...paths, '/page/now', '/page/timeline'])).filter((text) => secrets.test(text)),
      ).toEqual([]);
    }
    expect((await callRoute(dana, '/page/acts', { act: 'retry', run: batch.id })).status).toBe(404);

    // Her calls use up her budget of $0.001.
    const call = { act: 'call', skill: 'draft', input: 'word '.repeat(40) };
    async function readError(): Promise<string | undefined> {
      const { id } = await (await callRoute(dana, '/page/skill-calls', call)).json();
      const read = async () => (await callRoute(dana, `/page/skill-calls/${id}`)).json();
      await expect.poll(async () => (await read()).state, patience).not.toBe('running');
      return (await read()).error;
    }
    await expect.poll(readError, patience).toMatch(/^[^{]*budget[^{]*$/);
    await go('Costs');
    await region('Budgets').getByText('dana').waitFor();
    await region('By person').getByText('dana').last().waitFor();

    await callRoute(dana, '/page/skill-calls', { act: 'call', skill: 'refund', input: 'lost', key: 'eve' });
    await go('Runs');
    await link('refund for eve').click();
    await page.getByText(/started \S+ by dana/).waitFor();
  });

  test('the pages say what the commands say on two machines, and after a restart', {
    timeout: 500_000,
  }, async () => {
    await compareWithCommands(page, scene, scene.office);
    await signIn(scene.lab);
    await compareWithCommands(page, scene, scene.lab);

    await scene.lab.run('down');
    await page.getByText('The node does not answer. This page shows').waitFor();
    await scene.lab.run('up', '--detach');
    await scene.lab.untilOutput(/mini-4/, 'models');
    await scene.lab.untilOutput(/garden/, 'search', 'When is tea served?');
    await compareWithCommands(page, scene, scene.lab);

    await go('Overview');
    await link('billing is failing at charge').click();
    await region('Recent work').getByText('Its text is not available here').first().waitFor();
  });

  test('the chat’s box answers a skill’s question, both stay, and a restart is named', async () => {
    await go('New chat');
    await page.getByLabel('Your question').fill('Book a flight to Porto');
    await page.keyboard.press('Enter');
    await page.getByRole('group', { name: 'booker asks' }).waitFor();
    await page.locator('textarea:focus').waitFor();
    await page.keyboard.type('12\n');
    await page.getByRole('button', { name: 'Regenerate' }).waitFor();
    await page.reload();
    expect(await page.locator('.reply').textContent()).toBe('booker askedWhich row?12');

    await press('Regenerate');
    await page.getByRole('group', { name: 'booker asks' }).waitFor();
    await scene.lab.run('down');
    await scene.lab.run('up', '--detach');
    await page.getByText('The node was stopped or restarted before the answer was complete').waitFor();
  });

  test('the newest of many claims comes first', async () => {
    for (let number = 1; number <= 136; number += 1) await grower.graph.claim(`Sample ${number} is dry`);
    await go('Knowledge');
    await expect
      .poll(async () => (await region('Newest claims').getByRole('link').allTextContents())[0], patience)
      .toBe('Sample 136 is dry');
  });

  test('every page of the sidebar passes axe and works by keyboard', { timeout: 600_000 }, async () => {
    const pages = page.getByRole('banner').getByRole('navigation', { name: /^(The mesh|Ask|More)$/ });
    const names = await pages.locator('a > .grow').allTextContents();
    expect(names).toHaveLength(13);
    for (const name of names) {
      await pages.getByRole('link', { name }).click();
      await pages.locator('[aria-current=page]', { hasText: name }).waitFor();
      await expect.poll(() => page.getByText('Loading…').count(), patience).toBe(0);
      await inspect(name);
    }
  });
});
