/** The web UI of a mesh that has only agents, in real Chromium. */
import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { scouts } from '../../examples/agents/survey.ts';
import { createAgentKey, defineAgent, defineSkill, startAgents } from '../../index.ts';
import { openIntegrations } from '../../server/integrations.ts';
import { verifyVote } from '../../server/verify-vote.ts';
import { nodesInProcess } from '../harness/nodes.ts';
import { hasChromium, inspectThemes, launchBrowser, watchFaults } from './browser.ts';
import { linkOf } from './scene.ts';

const probe = defineSkill({ name: 'probe', description: 'Measures soil moisture', readOnly: true });

test.skipIf(!hasChromium)(
  'it opens on Overview, and in the timeline a vote offers its certificate',
  async () => {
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
    for (const question of ['Water it?', 'Sow <b>rye</b>?']) {
      await grower.decide({ question, options: ['yes', 'no'], voters: ['drone', 'rover'] });
    }

    const browser = await launchBrowser();
    onTestFinished(() => browser.close());
    const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
    page.setDefaultTimeout(90_000);
    const faults = watchFaults(page, node.httpUrl);
    await page.goto(await linkOf(node));
    await page.getByText('Nothing needs your attention').waitFor();
    await page.getByRole('link', { name: 'Timeline', exact: true }).click();
    await page.getByRole('link', { name: 'dry', exact: true }).waitFor();
    await page.locator('.dot', { hasText: 'drone' }).waitFor();
    faults.push(...(await inspectThemes(page, 'mesh-start')));

    await page.getByRole('link', { name: 'Runs' }).click();
    await page.getByRole('link', { name: 'Jobs at this node' }).click();
    await page.getByRole('link', { name: 'grower calls for bids: Survey the farm' }).waitFor();
    faults.push(...(await inspectThemes(page, 'mesh-jobs')));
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
    expect(faults).toEqual([]);
  },
);
