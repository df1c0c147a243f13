/** A person as a member, the memory and the agents' files, in a real browser. */
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import {
  type Agent,
  ask,
  callForProposals,
  type Did,
  decide,
  onBallot,
  openFlows,
  runExpert,
  type Space,
  serveWork,
  startAgents,
} from '../../client.ts';
import { runDetachedWork } from '../../server/job-runner.ts';
import { defineShop, order } from '../client/durable-runs/shop.ts';
import { runCommand } from '../node/permissions/scene.ts';
import { hasChromium, inspectThemes, launchBrowser, watchFaults } from './browser.ts';
import { callRoute, fact, type Scene, startScene } from './scene.ts';

describe.runIf(hasChromium)('a person at the web UI', () => {
  let scene: Scene;
  let browser: Browser;
  let page: Page;
  let asker: Agent;
  let ada: Did;
  let faults: string[];
  const region = (name: string) => page.getByRole('region', { name, exact: true });
  const press = (name: string) => page.getByRole('button', { name, exact: true }).click();
  const go = (name: string) => page.getByRole('banner').getByRole('link', { name }).click();
  const goToJobs = () => go('Runs').then(() => page.getByRole('link', { name: 'Jobs at this node' }).click());
  const inspect = async (name: string) => faults.push(...(await inspectThemes(page, name)));

  beforeAll(async () => {
    scene = await startScene();
    vi.stubEnv('AMPMESH_HOME', join(scene.mesh.folder, 'home'));
    asker = await scene.mesh.attach(0, 'grace');
    browser = await launchBrowser();
    page = await browser.newPage({ permissions: ['notifications'] });
    page.setDefaultTimeout(45_000);
    faults = watchFaults(page, scene.node.httpUrl);
    await page.goto(scene.node.httpUrl);
  });
  // The browser logs each refusal of the node, which some tests ask for.
  afterEach(() => expect(faults.splice(0).filter((fault) => !/status of 40[01]/.test(fault))).toEqual([]));
  afterAll(async () => {
    await browser?.close();
    await scene?.stop();
  });

  test('signs in with a token, says what they can do, is notified, bids and delivers', async () => {
    await page.getByLabel('Your name').fill('Ada L');
    await inspect('entrance');
    await page.getByLabel('key, or a token').fill(scene.node.token);
    await press('Sign in');
    await go('Inbox');
    await page.getByLabel('What you can do').fill('Checks legal contracts');
    await press('Save');
    await page.getByText('Requesters find you as Ada L').waitFor();
    ada = (await asker.listAgents()).find(({ name }) => name === 'Ada L')!.did;
    await page.evaluate(
      'document.hasFocus = () => false; Notification = class extends Notification { constructor(...all) { super(...all); window.told = this.body } }; 0',
    );
    const called = callForProposals(asker, {
      content: 'Check this lease',
      to: [ada],
      skills: ['Checks legal contracts'],
      bidMs: 20_000,
      leaseMs: 10_000,
      endMs: 120_000,
    });
    await page.waitForFunction(() => Reflect.get(window, 'told') === 'Check this lease');
    await press('Bid');
    await region('Recently answered').getByText('You bid').waitFor();
    await page.getByLabel('Your result').fill('The lease is sound');
    await inspect('inbox');
    await press('Deliver');
    expect(JSON.stringify(await called)).toContain('The lease is sound');
  });

  test('offers, objects, votes, reviews and contributes in a team; a long part is read whole', async () => {
    const drafter = await scene.mesh.attach(0, 'drafter', [{ text: 'Drafts contracts' }]);
    const long = `${'A clause on notice.\n\n'.repeat(5_000)}The very end.`;
    runExpert(drafter, {
      judge: () => ({ confidence: 0.8, offer: 'I draft it', provides: [{ id: 'draft', text: 'a draft' }] }),
      contribute: ({ mine }) =>
        mine.length > 0 ? [] : [{ type: 'proposal', content: 'A first draft', meets: ['draft'] }],
      resolve: (concern) => [
        {
          type: 'revise',
          supersedes: concern.about[0]!,
          concern: concern.id,
          content: long,
          meets: ['draft'],
        },
      ],
    });
    const space = Promise.withResolvers<Space>();
    const job = ask(asker, {
      query: 'Draft and check a legal contract',
      only: [ada, drafter.did],
      onSpace: space.resolve,
      offerWindowMs: 3_000,
    });
    await page.getByLabel('What you would contribute').fill('a legal check');
    await press('Offer');
    await page.getByRole('link', { name: 'See the job' }).click();
    await press('Review');
    await page.getByLabel('What should be different').fill('It lacks a period of notice');
    await press('Raise a concern');
    await page.getByText('Settled', { exact: true }).waitFor();
    await press('Review');
    await press('Accept');
    const ballot = {
      question: 'Sign today?',
      options: ['yes', 'no'],
      rule: 'majority',
      deadlineMs: 60_000,
      voters: [ada, asker.did],
    } as const;
    onBallot(asker, () => 'no');
    const decided = decide(asker, (await space.promise).id, ballot);
    await page.getByLabel('no', { exact: true }).check();
    await press('Vote');
    expect((await decided).outcome).toBe('no');
    await page.getByText('Certificate verified').waitFor();
    await page.getByLabel('Your part', { exact: true }).fill('The contract is lawful.');
    await inspect('member');
    await press('Contribute');
    expect(await job).toMatchObject({
      end: 'complete',
      contributions: [{ judgedBy: [ada] }, { author: ada, authorName: 'Ada L' }],
    });
    for (let count = 0; count < 2; count += 1) await region('The answer').getByText('Show more').click();
    await region('The answer').getByText('The very end.').waitFor();
    drafter.close();
  });

  test('follows the steps of a workflow, and approves it', async () => {
    onTestFinished(runDetachedWork(scene.node));
    serveWork(scene.bookkeeper, { work: async () => 'All is booked.' });
    const steps = {
      book: { ask: 'Book the invoices' },
      close: { person: 'Close the month?', after: 'book' },
    };
    const id = await openFlows(asker).start({ name: 'Month end', steps });
    await go('Runs');
    await region('All runs').getByText('waits for a person').waitFor();
    await page.getByRole('link', { name: 'Month end' }).click();
    await region('Steps').getByText('All is booked.').waitFor();
    await inspect('flow');
    await press('Approve');
    await page.getByText('Done', { exact: true }).waitFor();
    await region('Steps')
      .getByText(/^Approved by/)
      .waitFor();
    expect((await runCommand(scene.node, 'why', id)).text).toMatch(/close +approved by/);
  });

  test('a double click approves one request, and a late denial says that it was refused', async () => {
    onTestFinished(runDetachedWork(scene.node));
    const flows = openFlows(asker);
    await go('Inbox');
    const ids: string[] = [];
    for (const order of ['tea', 'coffee']) {
      ids.push(await flows.start({ steps: { buy: { person: `Buy ${order}?` } } }));
      await region('Approval wanted').getByText(`Buy ${order}?`).waitFor();
    }
    const listOpen = () => scene.node.peer.approvals.list().filter(({ answer }) => answer === undefined);

    await page.getByRole('button', { name: 'Approve' }).first().dblclick({ delay: 150 });
    await region('Approval closed').getByText('You approved this.').waitFor();
    expect((await flows.result(ids[0]!)).end).toBe('complete');
    expect(listOpen().map(({ question }) => question)).toEqual([expect.stringContaining('Buy coffee?')]);

    // Somebody else answers while the denial is on its way.
    await page.route('**/approvals/*', async (route) => {
      await runCommand(scene.node, 'approvals', 'approve', listOpen()[0]!.id);
      await route.continue();
    });
    await press('Deny');
    await region('Approval closed')
      .getByText(/was answered already\. Approved by/)
      .waitFor();
    await page.unrouteAll();
    expect(faults.splice(0)).toEqual([expect.stringContaining('status of 404')]);
  });

  test('reads the history of a failed call, and retries it', async () => {
    const nodes = [{ url: scene.node.agentUrl, token: scene.node.agentToken }];
    const definition = defineShop(async (self, _act, { fencing }) => {
      await self.step('reserve', () => 'Seat 7', { undo: () => undefined });
      if (fencing === 1) throw new Error('The card was declined');
    }, []);
    const [shop] = await startAgents([definition], { nodes, version: '4' });
    onTestFinished(() => shop!.stop(0));
    await expect(shop!.call(order, '', { key: 'kim' })).rejects.toThrow();

    await go('Runs');
    await region('All runs').getByRole('link', { name: 'order for kim' }).click();
    for (const text of ['Seat 7', 'undone', 'step · by shop · version 4']) {
      await region('Steps').getByText(text).waitFor();
    }
    await inspect('call');
    await press('Retry');
    await page.getByRole('dialog').getByRole('button', { name: 'Retry' }).click();
    await region('Steps').getByText('done', { exact: true }).waitFor();
  });

  test('is told what the lists of jobs, events and agents leave out', async () => {
    await goToJobs();
    await page.getByLabel('Filter by text').fill('no such words');
    await page.getByText(/^No question(s yet| matches)/).waitFor();

    await go('Timeline');
    await page.getByText('on the nodes whose agents take part').waitFor();

    (await scene.mesh.attach(0, 'twin', [{ text: 'Copies' }])).close();
    await scene.mesh.attach(0, 'twin-2', [{ text: 'Copies' }]);
    await go('Agents');
    await page.getByLabel('Filter by name').fill('twin');
    await region('1 agent online, 1 away').waitFor();
  });

  test('is told why no agent helps', async () => {
    await goToJobs();
    await page.getByLabel('Your question').fill('Knit socks');
    await inspect('jobs');
    await page
      .locator('[type=file]')
      .setInputFiles({ name: 'Süd.csv', mimeType: 'text/csv', buffer: Buffer.from('München;4') });
    await page.getByText('Süd.csv').waitFor();
    await go('Knowledge');
    await goToJobs();
    await press('Ask');
    await page.getByText('No agent offers').waitFor();
    await page.getByText('attached file').click();
    await press('Open');
    await page.getByText('München;4').waitFor();
    await scene.mesh.nodes[2]!.stop();
    await page.getByText('report-writer is on the unreachable node oslo').waitFor();
    await inspect('nobody');
    await press('Ask again');
    expect(await page.getByLabel('Your question').inputValue()).toBe('Knit socks');
  });

  test('searches the knowledge graph, and sees conflicts and traces', async () => {
    await go('Knowledge');
    await region('Open conflicts').getByText('the builder’s report').waitFor();
    await region('Traces').getByText('shop/checkout').waitFor();
    await inspect('memory');
    await page.getByLabel('Semantic search').fill('northern regional income');
    await press('Search');
    expect(await region('Most similar claims').getByRole('link').first().textContent()).toBe(fact);
    await page.getByRole('link', { name: fact }).click();
    await page.getByLabel('Your reason').fill('net prices');
    await press('Dispute');
    await region('History').getByText('Ada L disputes it; evidence: net prices').waitFor();
    // Otherwise a later support would send this reason as its evidence.
    expect(await page.getByLabel('Your reason').inputValue()).toBe('');
    await page.getByText('Only independent agents').waitFor();
    expect((await page.getByRole('main').innerText()).match(/\d for\W+(and )?\d against/g)).toEqual([
      '2 for, 0 against',
    ]);
    const drawn = page.getByRole('group', { name: 'Neighbours, sources and disputes' }).locator('title');
    expect(await drawn.allTextContents()).toContain('disputes: Ada L');
    await inspect('claim-map');
    await press('Withdraw');
    await page.getByText('Only independent agents').waitFor({ state: 'detached' });
  });

  test('writes, starts, changes and stops an agent', async () => {
    const text = `can: Proofreads texts\n${scene.modelLine}\n`;
    await go('Agents');
    await press('New agent');
    await page.getByLabel('Name', { exact: true }).fill('reader');
    await page.getByLabel('Agent file').fill(`${text}instrucions: Be kind`);
    await press('Save');
    await page.getByText('reader.yaml:3:').waitFor();
    await page.getByLabel('Agent file').fill(text);
    await press('Save');
    await press('Start');
    await page.getByRole('link', { name: /^reader/ }).waitFor();
    await press('Edit');
    await page.getByLabel('Agent file').fill(`${text}instructions: Be kind`);
    await press('Save');
    await inspect('agents');
    await page.getByRole('link', { name: /^reader/ }).click();
    for (const share of ['25 %', '75 %']) await region('Replicas').getByText(share).waitFor();
    await inspect('agent');
    await go('Agents');
    await press('Stop');
    const running = async () =>
      (await asker.listAgents()).filter(({ name, isOnline }) => isOnline && name.startsWith('reader'));
    await expect.poll(running).toEqual([]);
    for (const [name, before] of [['..%2Fout.yaml'], ['reader.yaml'], ['reader.yaml', text]]) {
      expect((await callRoute(scene.node, `/page/files/${name}`, { do: 'save', text, before })).status).toBe(
        400,
      );
    }
  });

  test('is signed out when their token is revoked', async () => {
    const made = await callRoute(scene.node, '/tokens', {
      name: 'guest',
      may: ['ask'],
      expiresAt: Date.now() + 600_000,
    });
    await press('Sign out');
    await page.getByLabel('key, or a token').fill((await made.json()).token);
    await press('Sign in');
    await go('New chat');
    await inspect('guest');
    await fetch(`${scene.node.httpUrl}/tokens/guest`, {
      method: 'DELETE',
      headers: { authorization: `Bearer ${scene.node.token}` },
    });
    await page.getByText('Sign in with a link').waitFor();
  });
});
