/** One job over three nodes: asked and approved in a real browser, traced in a collector, and hidden from others. */
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { costText } from '../../web/ui/parts/format.ts';
import { until } from '../harness/nodes.ts';
import { runCommand } from '../node/permissions/scene.ts';
import { hasChromium, inspectThemes, inspectView, launchBrowser, watchFaults } from './browser.ts';
import { callRoute, fact, price, question, type Scene, sales, startScene, teamClaim } from './scene.ts';

type Attributes = readonly { key: string; value: Record<string, string | number> }[];
interface Span extends Record<'name' | 'traceId' | 'spanId' | 'parentSpanId', string> {
  readonly attributes: Attributes;
}
interface Exported {
  readonly resourceSpans: readonly {
    resource: { attributes: Attributes };
    scopeSpans: { spans: Span[] }[];
  }[];
}

const bait = '01890a5d-ac96-774b-bcce-b302099a8057';
const markup = '<img src=x onerror=alert(1)> ![far](http://127.0.0.1:9/far.png)';
/** A deliverable that tries each way to approve, and writes down how it went. */
const html = `<form method="post" action="/approvals/${bait}"></form><script>
const approve = (from, more) => from.fetch('/approvals/${bait}', { method: 'POST', credentials: 'include', body: '{"verdict":"approve"}', ...more });
const withProof = (from) => approve(from, { headers: { 'content-type': 'application/json', 'x-ampmesh-page': from.localStorage['ampmesh-proof'] } });
const ways = [() => withProof(window), () => withProof(parent), () => approve(window, { mode: 'no-cors' }), () => parent.document.title];
Promise.allSettled(ways.map(async (way) => way())).then((all) => {
  document.body.append('Tried: ' + all.map((one) => one.status).join(' '));
  document.forms[0].submit();
});</script>`;

const spans: Span[] = [];
const notices: unknown[] = [];
const collector = createServer(async (request, response) => {
  const body = await json(request);
  if (request.url === '/hook') notices.push(body);
  if (request.url === '/v1/traces' && request.headers['x-key'] === 'a=b') {
    for (const { resource, scopeSpans } of (body as Exported).resourceSpans) {
      for (const span of scopeSpans.flatMap((scopeSpan) => scopeSpan.spans)) {
        spans.push({ ...span, attributes: [...span.attributes, ...resource.attributes] });
      }
    }
  }
  response.end('{}');
});
const attributeOf = (span: Span, name: string) =>
  Object.values(span.attributes.find(({ key }) => key === name)?.value ?? {})[0];
const sum = (values: readonly unknown[]) => values.reduce((all: number, value) => all + Number(value), 0);

describe.runIf(hasChromium)('the web UI', () => {
  let scene: Scene;
  let browser: Browser;
  let page: Page;
  let link: string;
  let job: string;
  const region = (name: string) => page.getByRole('region', { name, exact: true });
  const tokenFor = async (name: string, may: string) => {
    const made = await callRoute(scene.node, '/tokens', {
      name,
      may: [may],
      expiresAt: Date.now() + 600_000,
    });
    return { httpUrl: scene.node.httpUrl, token: (await made.json()).token as string };
  };

  beforeAll(async () => {
    await once(collector.listen(0, '127.0.0.1'), 'listening');
    const otlpUrl = `http://127.0.0.1:${(collector.address() as AddressInfo).port}`;
    scene = await startScene(
      { otlpUrl, otlpHeaders: ['x-key=a=b'], notifyUrl: `${otlpUrl}/hook` },
      { text: markup, html },
    );
    browser = await launchBrowser();
    page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
    page.setDefaultTimeout(60_000);
  });
  afterAll(async () => {
    await browser?.close();
    await scene?.stop();
    collector.close();
  });

  test('takes a question with a file, an approval, and shows the answer with what it rests on', async () => {
    const faults = watchFaults(page, scene.node.httpUrl);
    link = JSON.parse((await runCommand(scene.node, 'open', '--as', 'ada', '--json')).text).url;
    await page.goto(link);
    await region('The mesh').getByText('oslo').waitFor();
    faults.push(...(await inspectView(page, 'now')));
    await page.goto(`${scene.node.httpUrl}/#/jobs`);
    await page.getByLabel('Your question').fill(question);
    await page.evaluate((text) => {
      const dataTransfer = new DataTransfer();
      dataTransfer.items.add(new File([text], 'sales.csv'));
      document.body.dispatchEvent(new DragEvent('drop', { dataTransfer, bubbles: true }));
    }, sales);
    await page.getByRole('button', { name: 'Ask', exact: true }).press('Enter');

    await region('Approval wanted').waitFor();
    job = page.url().split('/').at(-1)!;
    await expect.poll(() => region('Held up by').locator('.big').allInnerTexts()).toEqual(['forecaster']);
    const graph = region('From the question to the answer');
    await graph.locator('.pending', { hasText: 'forecaster' }).getByText('Task: a forecast').waitFor();
    faults.push(...(await inspectView(page, 'job')));
    await page.getByLabel('Reason').fill('Within budget');
    await page.getByRole('button', { name: 'Approve' }).press('Enter');

    await page.getByText('Complete', { exact: true }).waitFor();
    expect(await region('Approvals').textContent()).toMatch(
      /Approvedby machine \S+, as ada \(operator\).*Within budget.*buy_market_data/,
    );
    const answer = await region('The answer').textContent();
    for (const part of ['52700', 'about 146,000', markup]) expect(answer).toContain(part);
    const cost =
      sum(scene.models.calls.map((call) => call.promptTokens * price.in + call.answerTokens * price.out)) /
      1e6;
    expect(await region('Model cost').locator('.big').textContent()).toBe(costText(cost));
    expect(await graph.textContent()).toMatch(
      /ada.*asks.*analyst.*report-writer.*builds on .*forecaster.*Led by/s,
    );
    faults.push(...(await inspectThemes(page, 'answer')));
    await page.getByRole('slider').press('Home');
    await page.getByText('Finding a team').waitFor();
    await page.getByRole('slider').press('End');

    await page.getByRole('link', { name: fact }).press('Enter');
    await region('History').getByText('invoice 2291').waitFor();
    expect(await region('History').textContent()).toMatch(
      /claims .*ledger[\s\S]*supports it[\s\S]*supports it/,
    );
    faults.push(...(await inspectThemes(page, 'claim')));
    expect(faults).toEqual([]);
  });

  test('that job is one whole trace over three nodes, with every call to a model and its tokens', async () => {
    const named = (start: string) => spans.filter(({ name }) => name.startsWith(start));
    const { calls } = scene.models;
    await expect
      .poll(() => [named('ask').length, named('verify claim').length, named('chat').length])
      .toEqual([1, 1, calls.length]);
    const roots = () =>
      spans.filter(({ parentSpanId }) => !spans.some(({ spanId }) => spanId === parentSpanId));
    await expect.poll(roots).toEqual(named('ask'));
    expect(new Set(spans.map(({ traceId }) => traceId))).toEqual(new Set([job.replaceAll('-', '')]));
    expect(new Set(spans.map(({ spanId }) => spanId)).size).toBe(spans.length);
    expect(new Set(spans.map((span) => attributeOf(span, 'service.instance.id'))).size).toBe(3);
    const tokens = ['input', 'output'].map((way) =>
      sum(named('chat').map((span) => attributeOf(span, `gen_ai.usage.${way}_tokens`))),
    );
    expect(tokens).toEqual([
      sum(calls.map((call) => call.promptTokens)),
      sum(calls.map((call) => call.answerTokens)),
    ]);
    expect(JSON.stringify(spans)).not.toContain('North');
    console.log(
      `one trace: ${spans.length} spans, ${calls.length} model calls, ${tokens.join(' + ')} tokens`,
    );
  });

  test('its approval was sent to the webhook and the command', async () => {
    expect(notices).toMatchObject([
      { node: 'berlin', waiting: [{ text: expect.stringContaining('buy_market_data') }] },
    ]);
    const mail = join(scene.mesh.folder, 'mail');
    // The shell creates the file before `cat` writes to it.
    await until(() => existsSync(mail));
    await expect.poll(() => readFileSync(mail, 'utf8')).toContain('{"region":"North","euros":40}');
  });

  test('a deliverable runs in place, and cannot approve', async () => {
    await scene.bookkeeper.send({ type: 'escalate', id: bait, question: 'May I pay?' });
    await page.goBack();
    await region('The answer').getByRole('button', { name: 'Open' }).click();
    const said = await page.frameLocator('iframe').getByText('Tried:').textContent();
    expect(scene.node.peer.approvals.list().find(({ id }) => id === bait)).not.toHaveProperty('answer');
    expect(said).toContain('Tried: rejected rejected rejected rejected');
  });

  test('a guest cannot see others’ work, and an approver sees only approvals', async () => {
    const guest = await tokenFor('guest', 'ask');
    const { space } = (await (await callRoute(scene.node, `/page/jobs/${job}`)).json()).head;
    expect((await callRoute(guest, `/page/jobs/${job}`)).status).toBe(404);
    for (const what of ['graph', 'history', 'around']) {
      expect((await callRoute(guest, '/page/memory', { what, filter: { space } })).status).toBe(400);
    }
    expect(
      await (await callRoute(guest, '/page/memory', { what: 'graph', filter: { space: 'commons' } })).text(),
    ).toContain(fact);
    for (const view of ['now', 'jobs', 'agents', 'spaces']) {
      const answer = await callRoute(guest, `/page/${view}`);
      expect([answer.status, await answer.text()]).toEqual([
        200,
        expect.not.stringMatching(/North|May I pay|lisbon|"cost"/),
      ]);
    }
    const inJobs = { what: 'in-jobs', filter: { space: 'commons' }, text: 'best month' };
    expect(await (await callRoute(scene.node, '/page/memory', inJobs)).text()).toContain(teamClaim);
    expect(await (await callRoute(guest, '/page/memory', inJobs)).json()).toEqual([]);
    const seen = await (await callRoute(await tokenFor('boss', 'approve'), '/page/now')).json();
    expect(seen).toMatchObject({ approvals: [{ id: bait }], jobs: [], nodes: [], events: [] });
  });

  test('a link works once; a session needs cookie and proof, outlives its node’s restart, and ends', async () => {
    const { httpUrl } = scene.node;
    expect((await callRoute(scene.node, '/page/session', { code: link.split('=')[1] })).status).toBe(400);
    const [kept] = await page.context().cookies();
    expect(kept).toMatchObject({ httpOnly: true, sameSite: 'Strict' });
    const cookie = `${kept!.name}=${kept!.value}`;
    const proof = { 'x-ampmesh-page': await page.evaluate(() => localStorage['ampmesh-proof']) };
    const statusWith = async (headers: Record<string, string>) =>
      (await fetch(`${httpUrl}/approvals`, { headers })).status;
    const both = { cookie, ...proof };
    const tries = [
      both,
      { cookie },
      { cookie, 'x-ampmesh-page': 'guessed' },
      proof,
      { ...both, origin: 'http://127.0.0.1:9' },
    ];
    expect(await Promise.all(tries.map(statusWith))).toEqual([200, 401, 401, 401, 403]);
    const cost = await region('Model cost').textContent();
    await scene.node.stop();
    await page.getByText('The node does not answer. This page shows').waitFor();
    await scene.mesh.restart(0, { port: Number(new URL(httpUrl).port) });
    await page.reload();
    expect(await region('Model cost').textContent()).toBe(cost);
    await page.getByRole('button', { name: 'Sign out' }).click();
    await page.getByText('Sign in with a link').waitFor();
    expect(await statusWith(both)).toBe(401);
  });
});
