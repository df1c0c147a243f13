/** The example page in a real browser, and the example graph of LangGraph, as members. */
import { existsSync, readFileSync } from 'node:fs';
import type { RequestListener } from 'node:http';
import { build } from 'esbuild';
import { beforeAll, expect, test, vi } from 'vitest';
import { type Agent, requestTask } from '../../../client.ts';
import { serveHeadlineGraph } from '../../../examples/langgraph.ts';
import { fromRoot, isLong, untilAble, useIntegrationMesh } from '../../harness/integration-mesh.ts';
import { reportMissing } from '../../tiers.ts';

const executablePath = '/usr/bin/chromium';
if (!existsSync(executablePath)) reportMissing('page as an agent: no chromium');
const { mesh, serve, atEnd } = useIntegrationMesh();
let origin: string;
let asker: Agent;

const servePage: RequestListener = async ({ url }, response) => {
  if (url !== '/page-agent.js') {
    return void response.end(readFileSync(fromRoot('examples/browser/index.html')));
  }
  const built = await build({
    entryPoints: [fromRoot('examples/browser/page-agent.ts')],
    bundle: true,
    format: 'esm',
    write: false,
  });
  response.setHeader('content-type', 'text/javascript').end(built.outputFiles[0]!.text);
};

beforeAll(async () => {
  origin = await serve(servePage);
  asker = await mesh.attach(await mesh.start({ origins: [origin] }), 'asker');
});

test('a graph does a task, and shows its steps', async () => {
  // A developer's own settings would send each run to a tracing service.
  for (const name of Object.keys(process.env)) {
    if (/^LANG(SMITH|CHAIN)_/.test(name)) vi.stubEnv(name, undefined);
  }
  serveHeadlineGraph(await mesh.attach(0, 'graph'));
  const { did } = await untilAble(asker, 'graph');
  const query = 'Shorten this headline: Harbour bridge opens again on Monday after two long years';
  const steps: unknown[] = [];
  const { content } = await requestTask(asker, did, query, { onPartial: (step) => steps.push(step) });
  expect(content).toBe('Harbour bridge opens again on Monday');
  expect(steps).toContain('Harbour bridge opens again on Monday after two long');
});

test.runIf(isLong && existsSync(executablePath))(
  'a page needs the token, works, sends files, and is the same after a reload',
  async () => {
    const node = mesh.nodes[0]!;
    const args = [
      '--no-sandbox',
      '--no-proxy-server',
      '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1',
    ];
    const { chromium } = await import('playwright-core');
    const browser = await chromium.launch({ executablePath, args });
    atEnd(() => browser.close());
    const page = await browser.newPage();
    async function join(token: string, shown: string): Promise<void> {
      await page.getByLabel('Node').fill(node.agentUrl);
      await page.getByLabel('Token').fill(token);
      await page.getByRole('button').click();
      await page.getByText(shown).waitFor();
    }
    await page.goto(origin);
    await join('wrong', 'AMP-1202');
    await join(node.agentToken, 'Joined');
    const { did } = await untilAble(asker, 'sign-painter');
    await page.reload();
    const asked = requestTask(asker, did, 'Closed today');
    await join(node.agentToken, did);
    const [picture] = (await asked).attachments!;
    expect(Buffer.from(await asker.blobs.get(picture!)).toString('latin1', 1, 4)).toBe('PNG');
    const fromElsewhere = { method: 'OPTIONS', headers: { origin: await serve(servePage) } };
    expect((await fetch(`${node.httpUrl}/blobs/${picture!.sha256}`, fromElsewhere)).status).toBe(403);
  },
  120_000,
);
