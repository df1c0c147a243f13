/** Forms, dialogs and private answers in Chromium, on one machine's service. What a page says must be what happens. */
import { dirname } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { defineAgent, defineSkill } from '../../index.ts';
import { hasChromium, inspectThemes, launchBrowser } from './browser.ts';
import { patience } from './compare-with-commands.ts';
import { type ConsoleScene, skills, startConsoleScene } from './console-scene.ts';
import { callRoute, linkOf } from './scene.ts';

const whoami = defineSkill({ name: 'whoami', description: 'Names its agent', readOnly: true });
const think = defineSkill({ name: 'think', description: 'Asks the LLM', readOnly: true });
const secret = '81234';

describe.runIf(hasChromium)('forms and folders', { timeout: 400_000 }, () => {
  let scene: ConsoleScene;
  let browser: Browser;
  let page: Page;
  const press = (name: string) => page.getByRole('button', { name, exact: true }).last().click();
  const open = (place: string) => page.goto(`${page.url().split('#')[0]}#/${place}`);

  async function signIn(node: Parameters<typeof linkOf>[0]): Promise<Page> {
    const own = await browser.newPage({ viewport: { width: 1280, height: 900 } });
    own.setDefaultTimeout(patience.timeout);
    await own.goto(await linkOf(node));
    await own.getByRole('banner').getByRole('link', { name: 'Inbox' }).waitFor();
    return own;
  }

  beforeAll(async () => {
    scene = await startConsoleScene();
    browser = await launchBrowser();
    page = await signIn(scene.nodeOf(scene.office));

    const booking = skills.book.handle(
      async (city, self) => `${city}: ${await self.askUser(`Which row to ${city}?`)}`,
    );
    await scene.run(scene.office, [
      ...['first', 'second'].map((name) => defineAgent({ name, skills: [whoami.handle(() => name)] })),
      defineAgent({ name: 'booker', skills: [booking] }),
    ]);
  }, 400_000);
  afterAll(async () => {
    await browser?.close();
    await scene?.stop();
  });

  test('only the form of a skill that is not read-only warns', async () => {
    const warning = page.getByText('The skill is not marked as read-only');
    await open('agents/booker');
    await warning.waitFor();

    await open('agents/first');
    await page.getByText('ampmesh call whoami').waitFor();
    expect(await warning.count()).toBe(0);
  });

  test.each(['first', 'second'])('the command on the page of %s reaches that agent', async (name) => {
    await open(`agents/${name}`);
    await page.getByText(`--agent=${name}`).waitFor();
    await page.getByRole('main').locator('textarea').fill('hello');
    await press('Call');
    expect(await page.getByRole('group', { name: 'Output' }).textContent()).toBe(name);

    const [, ...words] = (await page.locator('.code-block pre').textContent())!.trim().split(' ');
    expect((await scene.office.run(...words)).trim()).toBe(name);
  });

  test('the Inbox has every call that waits for an answer, and nine of them block no form', async () => {
    await open('agents/booker');
    for (let number = 1; number <= 9; number++) {
      await page.getByRole('main').locator('textarea').fill(`city ${number}`);
      await press('Call');
      await page.getByText(`Which row to city ${number}?`).waitFor();
    }

    await open('inbox');
    await page.reload();
    const calls = page.getByRole('group', { name: 'Call of book' });
    await calls.first().getByLabel('Your answer').fill('12');
    await page.keyboard.press('Enter');
    await calls.first().getByText('city 1: 12').waitFor();

    for (let at = 2; at < 9; at++) {
      await calls.nth(at).getByRole('button', { name: 'Stop' }).click();
      await calls.nth(at).getByRole('status').getByText('Stopped').waitFor();
    }
    await expect.poll(() => page.title(), patience).toMatch(/^\(1\)/);
    await page.reload();
    await calls.getByText('Which row to city 2?').waitFor();
    expect(await inspectThemes(page, 'inbox-calls')).toEqual([]);
    await press('Stop');
  });

  test('the box that opens a folder is absent until it decides something', async () => {
    const box = page.getByLabel('Or open it to everybody');
    await open('shared');
    await page.getByText('Without names, the folder is open to the whole mesh').waitFor();
    expect(await box.count()).toBe(0);

    await addPerson('kim');
    await page.reload();
    await box.waitFor();
    await page
      .getByLabel('Path of a folder')
      .fill(dirname(scene.office.write('notes/tea.md', 'Tea is at four.')));
    await press('Share the folder');
    await page.getByText('Nothing was shared').waitFor();
  });

  test('a private answer is the same after a reload, and is erased when its folder is no longer shared', async () => {
    const ada = await addPerson('ada');
    const folder = dirname(
      scene.office.write('payroll/pay.md', `The salary of Ida Berg is ${secret} euros.`),
    );
    await scene.office.run('add', folder, '--with', 'ada');
    const hers = await signIn(ada);
    await hers.getByRole('banner').getByRole('link', { name: 'New chat' }).click();
    await hers.getByText(/1\sfile in 1\sshared folder/).waitFor();
    await hers.getByLabel('Your question').fill('What is the salary of Ida Berg?');
    await hers.keyboard.press('Enter');

    async function readAnswer() {
      await hers.getByRole('button', { name: 'Regenerate' }).waitFor();
      const chat = await callRoute(ada, `/page/chats/${hers.url().split('/').at(-1)}`);
      const isPartial = (await hers.getByText('Partly answered').count()) > 0;
      const cards = await hers.getByRole('list', { name: 'Sources' }).getByRole('listitem').allTextContents();
      return { cards, isPartial, body: (await chat.json()).chat.turns[0].answer.body };
    }
    const first = await readAnswer();
    expect(first).toMatchObject({
      cards: [expect.stringContaining('pay.md')],
      body: expect.stringContaining(secret),
    });
    await hers.reload();
    expect(await readAnswer()).toEqual(first);

    await open('shared');
    await press('Stop sharing');
    await page.getByText('If it is private, earlier answers from it are erased').waitFor();
    await press('Stop sharing');
    await expect.poll(() => page.getByRole('button', { name: 'Stop sharing' }).count(), patience).toBe(0);

    const paths = [`/page/chats/${hers.url().split('/').at(-1)}`, '/page/timeline', '/page/jobs', '/events'];
    const readAll = () =>
      Promise.all(
        [ada, scene.nodeOf(scene.office)].flatMap((who) =>
          paths.map(async (path) => (await callRoute(who, path)).text()),
        ),
      );
    await expect
      .poll(async () => (await readAll()).filter((text) => text.includes(secret)), patience)
      .toEqual([]);
    expect(await (await callRoute(ada, `/page/chats?q=${secret}`)).json()).toEqual([]);
    await hers.reload();
    await hers.getByText('has been erased').waitFor();
  });

  test('Resume keeps the budget of a batch that has not spent it', async () => {
    await scene.office.run('add', scene.llm.url, '--name', 'provider', '--only', 'mini-4', '--price', '3,15');
    await scene.office.untilOutput(/mini-4/, 'models');
    const blocked = Promise.withResolvers<void>();
    const thinking = think.handle(async (text, self) => {
      if (text !== 'first') await blocked.promise;
      return self.llm(text.repeat(1_000));
    });
    await scene.run(scene.office, [defineAgent({ name: 'thinker', skills: [thinking] })]);

    // All inputs together would cost far more than the budget.
    const inputs = scene.office.write('inputs.txt', `first\n${'other\n'.repeat(20_000)}`);
    const terms = ['--name', 'night', '--budget', 'cost=1', '--concurrency', '1', '--detach'];
    const id = (await scene.office.run('call', 'think', '--each', inputs, ...terms)).trim();
    await scene.office.untilOutput(/"done": ?1\b/, 'run', 'show', 'night', '--json');
    await scene.office.run('run', 'cancel', 'night');
    blocked.resolve();

    await open(`runs/${id}`);
    await press('Resume');
    expect(await page.getByLabel('Total budget in dollars').inputValue()).toBe('1');
  });

  async function addPerson(name: string) {
    const node = scene.nodeOf(scene.office);
    const terms = { name, person: name, may: ['join'], expiresAt: Date.now() + 3_600_000 };
    const { token } = await (await callRoute(node, '/tokens', terms)).json();
    return { httpUrl: node.httpUrl, token };
  }
});
