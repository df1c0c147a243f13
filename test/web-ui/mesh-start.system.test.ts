/** The web UI of a mesh that has only agents, in real Chromium. */
import { readFileSync } from 'node:fs';
import type { Route } from 'playwright-core';
import { expect, onTestFinished, test } from 'vitest';
import { scouts } from '../../examples/agents/survey.ts';
import { connectAgent, createAgentKey, defineAgent, defineSkill, startAgents } from '../../index.ts';
import { openIntegrations } from '../../server/integrations.ts';
import { verifyVote } from '../../server/verify-vote.ts';
import { nodesInProcess } from '../harness/nodes.ts';
import { hasChromium, inspectView, launchBrowser, watchFaults } from './browser.ts';
import { linkOf } from './scene.ts';

const probe = defineSkill({ name: 'probe', description: 'Measures soil moisture', readOnly: true });

test.skipIf(!hasChromium)('it opens on the timeline, where a vote offers its certificate', async () => {
  const mesh = nodesInProcess({ openIntegrations });
  onTestFinished(() => mesh.stop());
  const node = await mesh.start();
  const nodes = [{ url: node.agentUrl, token: node.agentToken }];
  const connect = async () => ({ key: await createAgentKey(), nodes });
  const agents = await startAgents([defineAgent({ name: 'grower' }), ...scouts], { connect });
  onTestFinished(async () => void (await Promise.all(agents.map((agent) => agent.stop(0)))));

  const grower = agents[0]!;
  await grower.formCoalition({ goal: 'Survey the farm', parts: { soil: probe.with('north') } });
  await grower.graph.set('north field', 'soil', 'dry');
  for (const question of ['Water it?', 'Sow <b>rye</b>?'])
    await grower.decide({ question, options: ['yes', 'no'], voters: ['drone', 'rover'] });

  const browser = await launchBrowser();
  onTestFinished(() => browser.close());
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
  page.setDefaultTimeout(90_000);
  const faults = watchFaults(page, node.httpUrl);
  await page.goto(await linkOf(node));
  await page.getByRole('heading', { name: 'Timeline' }).waitFor();
  await page.getByRole('link', { name: '"dry"' }).waitFor();
  await page.locator('.dot', { hasText: 'drone' }).waitFor();
  faults.push(...(await inspectView(page, 'mesh-start', { checksPhone: true })));

  await page.getByRole('link', { name: 'Jobs' }).click();
  await page.getByRole('link', { name: 'grower calls for bids: Survey the farm' }).waitFor();
  faults.push(...(await inspectView(page, 'mesh-jobs')));
  await page.getByRole('link', { name: 'grower calls a vote: Sow <b>rye</b>?' }).click();
  const saved = page.waitForEvent('download');
  await page.getByRole('button', { name: 'Download the certificate' }).click();
  const certificate = JSON.parse(readFileSync(await (await saved).path(), 'utf8'));
  const voters = agents.slice(1).map(({ agent }) => agent.did);
  expect(await verifyVote(certificate, { voters })).toMatchObject({
    question: 'Sow <b>rye</b>?',
    outcome: 'yes',
  });

  const read = (path: string, token = node.token) =>
    fetch(`${node.httpUrl}/page/${path}`, { headers: { authorization: `Bearer ${token}` } });
  const { certified } = await (await read('timeline')).json();
  expect(certified).toHaveLength(2);
  expect((await read(`certificates/${certified[0]}`, node.agentToken)).status).toBe(403);
  expect(await (await read('spaces')).json()).toEqual([]);

  const capabilities = [{ text: 'Answers questions' }];
  const writer = await connectAgent({ ...(await connect()), name: 'writer', capabilities });
  onTestFinished(() => writer.close());
  await expect.poll(async () => (await read('start')).json()).toEqual({ page: 'chat' });
  await page.goto(`${node.httpUrl}/#/`);
  await page.getByRole('heading', { name: 'What do you want to know?' }).waitFor();
  expect(faults).toEqual([]);
});

test.skipIf(!hasChromium)(
  'a link that is followed while the first page is being chosen stays open',
  async () => {
    const mesh = nodesInProcess({ openIntegrations });
    onTestFinished(() => mesh.stop());
    const node = await mesh.start();
    const browser = await launchBrowser();
    onTestFinished(() => browser.close());
    const page = await browser.newPage();
    page.setDefaultTimeout(90_000);

    const asked = Promise.withResolvers<Route>();
    await page.route('**/page/start', (route) => asked.resolve(route));
    await page.goto(await linkOf(node));
    const route = await asked.promise;
    // This changes the address without an event, as in the moment after a click.
    await page.evaluate(() => history.pushState(null, '', '#/jobs'));
    await route.continue();

    // The page polls each second, so it has read the answer after two more requests.
    for (let count = 0; count < 2; count++) await page.waitForRequest('**/page/now');
    expect(new URL(page.url()).hash).toBe('#/jobs');
  },
);
