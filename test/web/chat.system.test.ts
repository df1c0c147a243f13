/** The chat in a real browser and in the terminal, with a token that may only ask. */
import { spawn } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { text as readText } from 'node:stream/consumers';
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { writeFiles } from '../apps/documents/owners.ts';
import { bin } from '../harness/command.ts';
import { until } from '../harness/nodes.ts';
import { readQuoted } from '../harness/plausible-model.ts';
import { hasChromium, inspectThemes, inspectView, launchBrowser, tabTo, watchFaults } from './browser.ts';
import { type ChatScene, startChatScene, twoOwnerQuestion } from './chat-scene.ts';
import { callRoute, linkOf } from './scene.ts';

const deposit = 'How big is the deposit in the lease?';
const secret = 'zq91000';
const longText = Array.from({ length: 2_000 }, (_, at) => `word${at}`).join(' ');

describe.runIf(hasChromium)('the chat', () => {
  let scene: ChatScene;
  let browser: Browser;
  let page: Page;
  let faults: string[];
  let ada: { httpUrl: string; token: string };
  const button = (name: string | RegExp) => page.getByRole('button', { name, exact: true });
  const lastTurn = () => page.getByRole('article').last();
  const panel = () => page.getByRole('region', { name: 'Source', exact: true });
  const history = () => page.getByRole('region', { name: 'Conversations' });
  const untilEnded = () => lastTurn().getByRole('button', { name: 'Regenerate' }).waitFor();
  const writes = (text: string, tokenMs = 0) => {
    scene.script.reply = (prompt) => (prompt.text.includes('{"plan"') ? undefined : { text, tokenMs });
  };

  async function ask(question: string): Promise<void> {
    await page.getByLabel('Your question', { exact: true }).fill(question);
    await page.keyboard.press('Enter');
    await page.getByRole('article', { name: question }).waitFor();
  }

  async function startChat(): Promise<void> {
    await page.goto(`${ada.httpUrl}/#/chat`);
    await page.getByText('What do you want to know?').waitFor();
  }

  const inspect = async (name: string) => faults.push(...(await inspectThemes(page, `chat-${name}`)));

  beforeAll(async () => {
    const order = {
      name: 'order_jars',
      description: 'Orders jars',
      input: { type: 'object' },
      isWrite: true,
    };
    scene = await startChatScene({
      tools: [{ ...order, needsApproval: true, run: () => ({ text: 'Ordered.' }) }],
    });
    ada = await scene.addPerson('ada');
    browser = await launchBrowser();
    page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
    page.setDefaultTimeout(60_000);
    faults = watchFaults(page, ada.httpUrl);
    await page.goto(await linkOf(ada));
  });
  afterEach(() => {
    scene.script.reply = undefined;
    expect(faults.splice(0).filter((fault) => !/status of 404|ERR_ABORTED/.test(fault))).toEqual([]);
  });
  afterAll(async () => {
    await browser?.close();
    await scene?.stop();
  });

  test('is the first page, and by keyboard alone answers, opens a citation, follows up and deletes', async () => {
    await page.getByText('3 shared folders').waitFor();
    await page.locator('textarea:focus').waitFor();
    expect(await page.getByRole('navigation').getByRole('link').allInnerTexts()).toEqual([
      ...['Overview', 'Runs', 'Agents', 'Timeline', 'Knowledge', 'Costs'],
      ...['New chat', 'Explore', 'Shared', 'Assistants'],
    ]);
    await page.keyboard.type(`${twoOwnerQuestion}\n`);
    await untilEnded();
    await tabTo(page, /^Source 1: accident-report.pdf/, 'Shift+Tab');
    await panel().getByText('Page 1').last().waitFor();
    await panel().getByText('Original PDF').waitFor();
    expect(await panel().locator('mark').allInnerTexts()).toContainEqual(
      expect.stringContaining('Tobin Wrayford'),
    );
    expect(await panel().locator('.facts').textContent()).toMatch(/operations.*2026-10-14/);
    await inspect('source');
    await page.keyboard.press('Escape');
    await tabTo(page, /^How was this answered/);
    expect(await page.getByRole('dialog').textContent()).toMatch(
      /3\smachines.*operations.*people.*assistant.*Reading page 1 of accident-report/,
    );
    await inspect('how');
    await page.keyboard.press('Escape');
    await tabTo(page, /^Your question$/);
    await page.keyboard.type('And which extension does Ilsa Penhallow have?\n');
    await lastTurn().getByText('214').first().waitFor();
    await untilEnded();
    expect(scene.models.calls.at(-1)!.prompt.text).toContain(twoOwnerQuestion);
    const spaces = (await readTurns()).map(({ space }) => space);
    await tabTo(page, /^Delete “/, 'Shift+Tab');
    await tabTo(page, /^Delete$/);
    await page.getByText('What do you want to know?').waitFor();
    await history().getByRole('link').waitFor({ state: 'detached' });
    await until(() =>
      scene.mesh.nodes.every(({ peer }) =>
        spaces.every((space) => peer.spaces.envelopes(space).length === 0),
      ),
    );
    await inspect('empty');
  });

  async function readTurns() {
    const lines = await (await callRoute(ada, `/page/chats/${page.url().split('/').at(-1)}`)).text();
    return JSON.parse(lines.split('\n')[0]!).chat.turns as { space: never }[];
  }

  test('at phone width, a reload continues the stream, and Stop ends the model’s call', async () => {
    await page.setViewportSize({ width: 390, height: 800 });
    writes(longText, 125);
    await ask('Tell me about the lease');
    await lastTurn().getByText('word3').waitFor();
    await page.reload();
    const shown = (await lastTurn().locator('.prose').textContent())!.split(' ').length;
    await lastTurn()
      .getByText(
        longText
          .split(' ')
          .slice(0, shown + 4)
          .join(' '),
      )
      .waitFor();
    await button('Stop').click();
    await lastTurn().getByText('Stopped. This text is unfinished').waitFor();
    await until(() => scene.models.calls.at(-1)!.isAbandoned);
    scene.script.reply = undefined;
    await ask(deposit);
    await untilEnded();
    await button(/^Source 1: lease.pdf/)
      .first()
      .click();
    const cited = /Page (\d+)/.exec((await panel().locator('.facts').textContent())!)![1];
    await panel().getByText('Original PDF').click();
    await panel().locator(`canvas[data-drawn][aria-label^="Page ${cited} "]`).waitFor();
    await button('Close the source').click();
    await button('Show the sidebar').click();
    await button(/^Rename/).click();
    await page.getByLabel('Title').fill('Our unit');
    await button('Rename').click();
    await page.getByRole('link', { name: 'New chat' }).click();
    await button('Show the sidebar').click();
    await page.getByLabel('Search chats').fill('nothing like this');
    await history().getByText('No conversation has these words').waitFor();
    await page.getByLabel('Search chats').fill('13,500');
    await history().getByRole('link', { name: 'Our unit' }).click();
    await lastTurn().getByText('13,500').waitFor();
    await page.setViewportSize({ width: 1440, height: 900 });
    await page.getByLabel('Search chats').fill('');
  });

  test('a correction reaches the regenerated answer, and the earlier version stays', async () => {
    await startChat();
    await ask(deposit);
    await button('Good answer').click();
    await page.getByRole('button', { name: 'Good answer', pressed: true }).waitFor();
    await button('Correct this').click();
    await page.getByLabel('What is the right answer').fill('The deposit was raised to 15,000 in May.');
    await button('Save the correction').click();
    await page.getByText('Later answers from the folder “legal” get it').waitFor();
    await button('Edit').click();
    const field = page.getByLabel('What is the right answer');
    await field.fill((await field.inputValue()).replace('15,000', '16,000'));
    await button('Save the correction').click();
    await page.getByRole('blockquote').getByText('16,000').waitFor();
    faults.push(...(await inspectView(page, 'chat-correction')));
    await button('Regenerate').click();
    await lastTurn().getByText('correction by ada').first().waitFor();
    expect(await lastTurn().textContent()).toMatch(/16,000.*correction of this document: lease\.pdf/);
    await button('Earlier version').click();
    await lastTurn().getByText('13,500').waitFor();
    await button('Withdraw').click();
    await lastTurn().getByText('Withdrawn.', { exact: true }).waitFor();
    await button('Later version').click();
    await lastTurn().getByText('this answer cites has been withdrawn').waitFor();
    await button('Regenerate').click();
    await lastTurn().getByText('3/3').waitFor();
    expect(await lastTurn().textContent()).not.toContain('16,000');
  });

  test('an earlier question is asked again, and a conversation is pinned and copied with its formatting', async () => {
    await startChat();
    for (const question of [deposit, 'Who fixes the roof?']) {
      await ask(question);
      await untilEnded();
    }
    await button('Ask again').click();
    await page.getByRole('article').nth(2).getByRole('button', { name: 'Regenerate' }).waitFor();
    await page.evaluate(
      `addEventListener('copy', (event) => { window.copied = event.clipboardData.getData('text/html'); })`,
    );
    await page.getByRole('button', { name: 'Copy the conversation' }).click();
    const copied = await page.evaluate('window.copied');
    expect(copied).toMatch(/<strong>£13,500<\/strong>.*\[1\].*lease\.pdf.*Who fixes the roof/s);
    expect(copied).not.toContain('<button');
    await page.locator('.history .current').hover();
    await page.locator('.history .current').getByRole('button', { name: 'Pin' }).click();
    await page.locator('.history').getByText('Pinned').waitFor();
    await page.locator('.history .current').getByRole('button', { name: 'Pin' }).click();
    await page.locator('.history').getByText('Pinned').waitFor({ state: 'detached' });
  });

  test('warns of a newer edition than the cited one, and a search result opens its file', async () => {
    await startChat();
    scene.script.reply = ({ text }) => {
      const old = readQuoted(text).find(({ label }) => label.includes('leave-policy-2024'));
      return old && { text: `It is 25 days ${old.label.split(' ')[0]}.` };
    };
    await ask('How many days of annual leave do I get?');
    await lastTurn().getByText('Source 1 may be out of date').waitFor();
    expect(await lastTurn().textContent()).not.toContain('is later than');
    faults.push(...(await inspectView(page, 'chat-newer')));
    await button('leave-policy-2026.docx').click();
    await panel().getByText('28').first().waitFor();
    await page.getByRole('link', { name: 'Explore' }).click();
    await page.locator('input[name=q]:focus').waitFor();
    await page.keyboard.type('annual leave\n');
    await button(/leave-policy-2026/)
      .first()
      .click();
    await panel().locator('mark').first().waitFor();
    faults.push(...(await inspectView(page, 'chat-search')));
    await page.keyboard.press('Escape');
  });

  test('a double click on a suggestion makes one conversation, and Back closes a source on a phone', async () => {
    const countChats = async () => (await (await callRoute(ada, '/page/chats')).json()).length;
    const before = await countChats();
    await startChat();
    await button(/^Summarise/)
      .first()
      .dblclick();
    await untilEnded();
    expect(await countChats()).toBe(before + 1);

    await page.setViewportSize({ width: 390, height: 800 });
    await ask(deposit);
    await untilEnded();
    await lastTurn()
      .getByRole('button', { name: /^Source 1: lease.pdf/ })
      .first()
      .click();
    await panel().waitFor();
    await page.goBack();
    await panel().waitFor({ state: 'detached' });
    await page.getByRole('article', { name: deposit }).waitFor();
    await page.setViewportSize({ width: 1280, height: 900 });
  });

  test('shows gaps, unsupported sentences, tables and code, and keeps markup as text', async () => {
    await startChat();
    const markup =
      '<img src=x onerror=alert(1)> ![far](http://127.0.0.1:9/far.png) [go](javascript:alert(1))';
    writes(
      `There is a rent [1]. It is 99,999 [1].\n\n${markup}\n\n| a | b |\n|---|---|\n| x | y |\n\n\`\`\`js\nconst x = '<b>'\n\`\`\`\nMISSING: the start`,
    );
    await page.getByText('All folders').click();
    await page.getByLabel('legal').check();
    await ask('What is the rent of the lease?');
    await untilEnded();
    expect(await lastTurn().textContent()).toMatch(
      /Only legal.*<img src=x onerror.*const x = '<b>'.*Partly answered.*the start/s,
    );
    expect(await lastTurn().locator('mark').first().textContent()).toBe('It is 99,999 1. ');
    expect(
      await Promise.all(
        ['td', 'img, a[href^=javascript]'].map((selector) => lastTurn().locator(selector).count()),
      ),
    ).toEqual([2, 0]);
    await inspect('answer');
  });

  test('takes a dropped file, and shows an approval to a person who may give it', async () => {
    await startChat();
    await page.evaluate(() => {
      const dataTransfer = new DataTransfer();
      dataTransfer.items.add(new File(['Green tea, 4 boxes'], 'order.txt'));
      document.body.dispatchEvent(new DragEvent('drop', { dataTransfer, bubbles: true }));
    });
    await page.getByText('order.txt').waitFor();
    await ask('What is in this file?');
    await lastTurn().getByText('Green tea, 4 boxes').waitFor();
    const boss = await browser.newPage();
    await boss.goto(`${await linkOf(scene.mesh.nodes[1]!, 'bo')}&page=chat`);
    scene.script.reply = ({ tools, results }) => {
      if (tools.length === 0) return undefined;
      return results.length === 0
        ? { text: '', tool: { name: 'order_jars', arguments: '{}' } }
        : { text: `${/Ordered/.exec(results[0]!)}.\nGENERAL` };
    };
    await boss.getByLabel('Your question').fill('Order jars');
    await boss.keyboard.press('Enter');
    await boss.getByRole('article').getByRole('button', { name: 'Approve' }).click({ timeout: 60_000 });
    await boss.getByRole('article').getByText('Ordered.').waitFor();
    await boss.close();
  });

  test('a private answer survives a reload, is not stored with the chat, and goes with a purge', async () => {
    const folder = writeFiles(join(scene.mesh.folder, 'payroll'), {
      'pay.md': `The salary of Ida Berg is ${secret} euros.`,
    });
    await scene.share('payroll', 1, { folder, with: ['ada'] });
    await startChat();
    writes(`Ida Berg gets ${secret} euros [1]. ${'That is all. '.repeat(10)}`, 125);
    await ask('What is the salary of Ida Berg?');
    await lastTurn().getByText(secret).waitFor();
    await page.reload();
    await untilEnded();
    await page.reload();
    await lastTurn().getByText('Private', { exact: true }).waitFor();
    await button(/^Source 1: pay.md/).click();
    await panel().getByText(secret).waitFor();
    const holders = (pattern: string) =>
      globSync(pattern, { cwd: scene.mesh.folder }).filter((name) =>
        readFileSync(join(scene.mesh.folder, name)).includes(secret),
      );
    expect(holders('*/doors.sqlite*')).toEqual([]);
    const eve = await scene.addPerson('eve');
    expect((await callRoute(eve, `/page/chats/${page.url().split('/').at(-1)}`)).status).toBe(404);
    expect(await (await callRoute(eve, '/page/folders')).text()).not.toContain('payroll');
    await callRoute(scene.node, '/upkeep', { chore: 'purge' });
    await page.reload();
    await lastTurn().getByText('has been erased').waitFor();
    expect(holders('*/*.sqlite*')).toEqual([]);
  });

  test('the terminal continues the same conversations, and the other pages show no error', async () => {
    const child = spawn(process.execPath, [bin, 'chat', '--node', ada.httpUrl, `--token=${ada.token}`], {
      env: { AMPMESH_HOME: join(scene.mesh.folder, 'home') },
    });
    child.stdin.end('/list unit\nWhere is the fire assembly point?\n/source 1\n/rename From the terminal\n');
    expect(await readText(child.stdout)).toMatch(/Our unit[\s\S]*footbridge \[1\][\s\S]*│ .*Gate C/);
    await history().getByRole('link', { name: 'From the terminal' }).click();
    await lastTurn().getByText('footbridge').waitFor();
    await page.getByRole('link', { name: 'Shared', exact: true }).click();
    await page.getByText('17 files').waitFor();
    await inspect('shared');
    await page.goto(`${ada.httpUrl}/#/jobs`);
    await page.getByRole('main').getByRole('link', { name: deposit }).first().click();
    await page.getByLabel('Your reply or follow-up').waitFor();
    expect(
      await page
        .getByRole('region', { name: 'From the question to the answer' })
        .evaluate((card) => card.scrollWidth <= card.clientWidth),
    ).toBe(true);
    expect(await page.getByRole('alert').count()).toBe(0);
  });
});
