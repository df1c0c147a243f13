/** Agents of both languages under `agent dev` on two real nodes, which export spans with nothing but the standard variables. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { dirname, join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { serveDocuments } from '../../../apps/documents/client/index.ts';
import { describeOwner } from '../../../apps/documents/host/announce-summary.ts';
import { connectAgent, type RunningAgent } from '../../../client.ts';
import type { Usage } from '../../../protocol/models/thinking.ts';
import { attachPartRule } from '../../../protocol/privacy/index.ts';
import { describeWork } from '../../../protocol/timeline/describe-work.ts';
import { formatEntry } from '../../../protocol/timeline/entry.ts';
import { ampmesh } from '../../harness/integration-mesh.ts';
import { until } from '../../harness/nodes.ts';
import { openSharedVenv } from '../../python/venv.ts';
import { useRealNodes } from '../requests/real-nodes.ts';
import { agent } from '../requests/rig.ts';
import { createProvider } from '../requests/scripted-provider.ts';
import { startCollector } from './collector.ts';
import { quote } from './quote-team.ts';
import { captureVariable, listHolders, pathOf, sumTokens } from './recorded-spans.ts';

const nodes = useRealNodes();
const { scene } = nodes;
let collector: Awaited<ReturnType<typeof startCollector>>;
let user: RunningAgent;

const provider = createProvider(({ system, text }) => {
  if (system.startsWith('You repeat')) return { words: text };
  if (system.startsWith('You review')) return { words: 'yes' };
  return { words: system.startsWith('You add') ? '6' : '3' };
});

async function runDev(file: string, at: number, variables: NodeJS.ProcessEnv = {}): Promise<void> {
  const { python } = await openSharedVenv();
  const env = {
    ...process.env,
    PATH: `${dirname(python)}:${process.env.PATH}`,
    VIRTUAL_ENV: dirname(dirname(python)),
    AMPMESH_NODE: scene.mesh.nodes[at]!.agentUrl,
    AMPMESH_TOKEN: scene.tokens.olga,
    OTEL_EXPORTER_OTLP_ENDPOINT: collector.url,
    OTEL_BSP_SCHEDULE_DELAY: '50',
    [captureVariable]: 'true',
    RELAY_AUDIENCE: 'olga',
    ...variables,
  };
  const words = [
    ...ampmesh.slice(1),
    'agent',
    'dev',
    join(import.meta.dirname, 'programs', file),
    '--no-watch',
  ];
  const child = spawn(ampmesh[0]!, words, { env });
  const ended = once(child, 'exit');
  scene.atEnd(() => Promise.all([child.kill(), ended]));

  let output = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (data) => {
      output += data;
    });
  }
  await until(() => output.includes('Running') || child.exitCode !== null);
  expect(child.exitCode, output).toBeNull();
}

async function sharePrivateFolder(): Promise<void> {
  const audience = ['olga'];
  const capabilities = [describeOwner({ hasRecords: false, audience }, '1', false)];
  const owner = await connectAgent({
    nodes: [nodes.addressOf(scene.tokens.olga)],
    name: 'contracts',
    capabilities,
  });
  scene.atEnd(owner.close);

  const search = async () => [{ file: 'ida.md', text: 'The salary is MARKED.', score: 0.9 }];
  serveDocuments(owner, { share: 'passages', audience, version: () => '1', search });
}

beforeAll(async () => {
  collector = await startCollector();
  scene.atEnd(collector.stop);
  await scene.start(1, ['olga']);
  await scene.mesh.start({
    operators: [scene.mesh.nodes[0]!.did],
    otlpUrl: collector.url,
    otlpProtocol: 'http/protobuf',
  });
  await until(() => scene.mesh.nodes[1]!.peer.tokens.people.find('olga') !== undefined);
  await nodes.shareProvider(provider.serve);

  const gated = attachPartRule(scene.tokens.olga!, { with: ['olga'] });
  await runDev('team.ts', 0);
  await runDev('pricer.py', 1);
  await runDev('relay.ts', 0, { RELAY_NAME: 'open-ts' });
  await runDev('relay.py', 1, { RELAY_NAME: 'open-py' });
  await runDev('relay.ts', 1, { RELAY_NAME: 'gated-ts', AMPMESH_TOKEN: gated });
  await runDev('relay.py', 0, { RELAY_NAME: 'gated-py', AMPMESH_TOKEN: gated });
  await sharePrivateFolder();
  user = await nodes.start(agent('user'));
}, 300_000);

async function post(skill: string, input: string, query = '') {
  const response = await scene.call(0, `POST /skills/${skill}?showTexts=true${query}`, JSON.stringify(input));
  return { traceId: response.headers.get('x-amp-trace')!, body: await response.json() };
}

const inTrace = (id: string) => collector.spans.filter(({ traceId }) => traceId === id);
const countNamed = (id: string, start: string) =>
  inTrace(id).filter(({ name }) => name.startsWith(start)).length;

test('a request across two nodes and both languages is one tree, whose tokens add up to the bill', async () => {
  const traceId = '7'.repeat(32);
  const bills: Usage[] = [];
  const traceparent = `00-${traceId}-${'1'.repeat(16)}-01`;
  await user.call(quote, 'bolt,nut', { traceparent, showTexts: true, onUsage: (usage) => bills.push(usage) });
  await until(
    () => countNamed(traceId, 'invoke_agent desk') === 1 && countNamed(traceId, 'invoke_agent pricer') === 2,
  );

  const spans = inTrace(traceId);
  expect(new Set(spans.map((span) => pathOf(spans, span)[0]))).toEqual(new Set(['invoke_agent desk quote']));
  expect(bills).toMatchObject([{ calls: 7, tokens: sumTokens(spans) }]);
  expect(listHolders(spans, 'You price in euros.')).toEqual(['chat scripted', 'chat scripted']);
  expect(spans.filter(({ attributes }) => Number(attributes['gen_ai.usage.output_tokens']) > 0)).toHaveLength(
    7,
  );
});

test('the Agents page, the metrics and the timeline show each agent’s cost and declined bid', async () => {
  await post('quote', 'bolt');
  const read = async (at: number, path: string) =>
    (await scene.call(at, `GET ${path}`, undefined, { token: scene.mesh.nodes[at]!.token })).text();

  for (const [at, name] of ['desk', 'pricer'].entries()) {
    const { agents } = JSON.parse(await read(at, '/page/agents'));
    expect(agents.find((agent: { name: string }) => agent.name === name).spent.cost).toBeGreaterThan(0);
    expect(await read(at, '/metrics')).toMatch(
      new RegExp(`ampmesh_agent_llm_tokens_total\\{agent="${name}"\\} [1-9]`),
    );
  }

  const steps = scene.mesh.nodes[0]!.peer.events.since(0, Number.MAX_SAFE_INTEGER).filter(
    ({ step }) => step === 'bids',
  );
  expect(steps.flatMap((step) => describeWork(step).map(formatEntry))).toContain('res3 declines to bid');
});

test('a failure over HTTP names its class and its trace, which has the line', async () => {
  const { traceId, body } = await post('quote', 'washer');

  expect(body).toMatchObject({ traceId, error: expect.stringContaining("KeyError: 'washer'") });
  await until(() => countNamed(traceId, 'invoke_agent pricer') > 0);
  expect(listHolders(inTrace(traceId), 'RATES[item]')).toContain('invoke_agent pricer price');
});

test('a timeout names the Python agent that hangs, whose span has the line', async () => {
  const { traceId, body } = await post('quote', 'lockedpin', '&timeoutMs=8000');

  expect(body).toMatchObject({ error: expect.stringContaining('pricer was still working on price') });
  await until(() => countNamed(traceId, 'invoke_agent pricer') > 0);
  expect(listHolders(inTrace(traceId), 'asyncio.Event().wait()')).toContain('invoke_agent pricer price');
});

describe.each([
  ['open-ts', 'open-py'],
  ['open-py', 'open-ts'],
])('through %s and %s', (first, second) => {
  /** Resolves with the reply, once both relays have exported their spans. */
  async function follow(path: string) {
    const { traceId, body } = await post(first, `${second} ${path}`);
    await until(() =>
      [first, second].every((name) => countNamed(traceId, `invoke_agent ${name} ${name}`) > 0),
    );
    return { spans: inTrace(traceId), reply: JSON.stringify(body) };
  }

  test('a text that is not private reaches the collector, also in the spans of a library', async () => {
    const { spans } = await follow('public');
    const holders = listHolders(spans, 'PUBLIC-TEXT');
    expect(holders.filter((name) => name === 'framework')).toHaveLength(2);
    expect(holders).toContain(`invoke_agent ${first} ${first}`);
  });

  test.each(
    ['gated-ts', 'gated-py', `${first}-private`, 'sources', 'folders'].flatMap((place) => [
      `${place} marked`,
      `${place} markedthrows`,
    ]),
  )('the path "%s" keeps its text from the collector', async (path) => {
    const { spans, reply } = await follow(path);

    expect(reply).toContain('MARKED');
    expect(spans.map(({ name }) => name)).toContain('framework');
    expect(listHolders(spans, 'MARKED')).toEqual([]);
  });

  test.each(['open-ts', 'open-py', 'gated-ts', 'gated-py'].filter((name) => name !== second))(
    'the error of the voter %s stays from the collector',
    async (voter) => {
      const { spans, reply } = await follow(`vote ${voter}`);

      expect(reply).toContain('MARKED');
      expect(listHolders(spans, 'MARKED')).toEqual([]);
    },
  );
});

test('no byte of any export has held a marked text, and a node has sent protobuf', async () => {
  await until(() => collector.spans.some(({ attributes }) => attributes['rpc.system'] === 'ampmesh'));
  await until(() => ['gated-ts', 'gated-py'].every((name) => collector.hasGot(`invoke_agent ${name} on`)));

  expect(collector.hasGot('PUBLIC-TEXT')).toBe(true);
  expect(collector.hasGot('MARKED')).toBe(false);
});
