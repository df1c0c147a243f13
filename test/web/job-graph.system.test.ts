/** A job's graph in a real browser, while agents on two nodes pool their facts. The notes are model-written. */

import { expect, onTestFinished, test } from 'vitest';
import type { ModelRequest } from '../../apps/llm/agent/index.ts';
import { type Agent, connectAgent, createAgentKey, serveModel } from '../../client.ts';
import { openIntegrations } from '../../server/integrations.ts';
import { startSourceMesh, time } from '../apps/sources/source-mesh.ts';
import { nodesInProcess, until } from '../harness/nodes.ts';
import { hasChromium, inspectThemes, inspectView, launchBrowser, watchFaults } from './browser.ts';
import { callRoute, linkOf } from './scene.ts';

const markup = '<img src=x onerror=alert(1)>';
const roles = {
  events: [
    'Plans company events and chooses venues',
    'The meeting room of Harbour Hall is on the second floor.',
    'Mill House is reached by one road only, over the Wend bridge.',
  ],
  sales: ['Knows our customers', `Ms Okafor opens the customer day. She uses a wheelchair. ${markup}`],
  logistics: ['Plans delivery routes', 'The Wend bridge is closed, so drivers take the Alder Ferry.'],
  harbour: ['Keeps boat timetables', 'The Alder Ferry takes no coaches.'],
};
const question = 'Which venue should we book for the customer day: Harbour Hall, Mill House or Orchard Barn?';

test.runIf(hasChromium)(
  'the graph grows while facts are pooled, and shows a clue that failed and a lead that was replaced',
  async () => {
    const mesh = nodesInProcess({ openIntegrations });
    onTestFinished(() => mesh.stop());
    const node = await mesh.start({ name: 'berlin' });
    await mesh.start({ name: 'oslo' });
    const held = Promise.withResolvers<void>();
    let failedLead: string | undefined;
    async function reply(name: string, { schema }: ModelRequest) {
      const [field] = Object.keys(schema?.properties ?? {});
      if (field === 'notes' && name === 'logistics') await held.promise;
      if (name === 'harbour') return '';
      if (field !== undefined) return JSON.stringify({ notes: [1, 2], plan: { action: 'answer' } });
      failedLead ??= name;
      return name === failedLead ? '' : 'Book Orchard Barn, because the Wend bridge is closed [4].';
    }
    const agents: Agent[] = [];
    for (const [at, [name, [can, ...notes]]] of Object.entries(roles).entries()) {
      const { agentUrl: url, agentToken: token } = mesh.nodes[at % 2]!;
      const joining = { nodes: [{ url, token }], name, capabilities: [{ text: can! }], threshold: 0 };
      const agent = await connectAgent({ ...joining, key: await createAgentKey() });
      onTestFinished(() => agent.close());
      const call = async (request: ModelRequest) => ({ text: await reply(name, request), tokenCount: 50 });
      const instructions = notes.map((note) => `- ${note}`).join('\n');
      const models = [{ name: 'scripted', call }];
      onTestFinished(serveModel(agent, { can: can!, instructions, models, onProblem: () => undefined }));
      agents.push(agent);
    }
    await until(
      async () => (await agents[0]!.listAgents()).filter(({ bid }) => bid).length === agents.length,
    );
    const browser = await launchBrowser();
    onTestFinished(() => browser.close());
    const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
    page.setDefaultTimeout(60_000);
    const faults = watchFaults(page, node.httpUrl);
    await page.goto(`${await linkOf(node)}&page=chat`);
    await page.getByLabel('Your question').waitFor();
    await page.goto(`${node.httpUrl}/#/jobs`);
    await page.getByLabel('Your question').fill(question);
    await page.getByRole('button', { name: 'Ask', exact: true }).click();

    const graph = page.getByRole('region', { name: 'From the question to the answer' });
    const belowBridge = graph.locator('.branch > li', { hasText: 'one road only' }).locator('.branch');
    await belowBridge.getByText('is asked for its notes').waitFor();
    expect(await belowBridge.textContent()).toContain('logistics');
    expect(await graph.textContent()).toContain(markup);
    faults.push(...(await inspectView(page, 'pooling')));
    const job = page.url().split('/').at(-1)!;
    const trail = await (await callRoute(node, `/trail?about=${job}`)).text();
    expect(trail).toContain('The record of a job');
    expect(trail).not.toMatch(/"pooling|facts/);

    held.resolve();
    await page.getByRole('region', { name: 'The answer', exact: true }).getByText('Book Orchard').waitFor();
    expect(await belowBridge.textContent()).toMatch(/logistics joined because of “Mill House.*closed/);
    expect(await graph.textContent()).toMatch(/Not followedAsking harbour/);
    expect(await graph.textContent()).toMatch(new RegExp(`${failedLead}Failed as lead\\w+ took over`));
    // The same job, as if logistics had disputed the fact that led to it.
    await page.route('**/page/jobs/*', async (route) => {
      const response = await route.fetch();
      await route.fulfill({
        response,
        body: (await response.text()).replace(/"clue":(\d+)/, '$&,"disputes":$1'),
      });
    });
    await graph.getByText('Disputed by logistics').waitFor();
    expect(await belowBridge.textContent()).toContain('Disputes “Mill House');
    await page.unrouteAll({ behavior: 'wait' });
    faults.push(...(await inspectThemes(page, 'pooled')));
    expect(faults).toEqual([]);
  },
);

test.runIf(hasChromium)('without an LLM, the page has the chain of records and their timeline', async () => {
  const { mesh, share } = await startSourceMesh(nodesInProcess({ openIntegrations }));
  await share('shop', { 'app.log': `${time(90)} ERROR ord-58213 got no reply from host-17 ${markup}\n` });
  await share('network', { 'net.log': `${time(0)} WARN host-17 drops large frames\n` });

  const node = mesh.nodes[0]!;
  const browser = await launchBrowser();
  onTestFinished(() => browser.close());
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
  page.setDefaultTimeout(60_000);
  const faults = watchFaults(page, node.httpUrl);
  await page.goto(`${await linkOf(node)}&page=chat`);
  await page.getByLabel('Your question').waitFor();
  await page.goto(`${node.httpUrl}/#/jobs`);
  await page.getByLabel('Your question').fill('Why did ord-58213 fail?');
  await page.getByRole('button', { name: 'Ask', exact: true }).click();

  const graph = page.getByRole('region', { name: 'From the question to the answer' });
  await graph.getByText('Records by time').waitFor();
  const [chain, timeline] = (await graph.textContent())!.split('Records by time');
  expect(chain).toMatch(/got no reply.*drops large frames/s);
  expect(chain).toContain(markup);
  await page.getByRole('region', { name: 'The answer', exact: true }).getByText('Checked:').waitFor();
  expect(await graph.textContent()).not.toContain('Missing');
  expect(timeline).toMatch(/drops large frames.*got no reply/s);
  expect([...faults, ...(await inspectThemes(page, 'records'))]).toEqual([]);
});
