/** The budgets that the keepers count for serving nodes. The provider's log is the oracle. */
import { beforeAll, expect, test } from 'vitest';
import { until } from '../../harness/nodes.ts';
import { usePayerScene } from './payer-scene.ts';

const scene = usePayerScene();
const create = (terms: object) =>
  scene.operate(0, 'POST /tokens', { may: ['ask'], expiresAt: Date.now() + 3_600_000, ...terms });

/** The provider bills 10 tokens, and all that the answer may have. */
async function ask(at: number, model: string, token?: string): Promise<number> {
  const body = { model, max_tokens: 90, messages: [{ role: 'user', content: 'Tea?' }] };
  const response = await scene.call(at, 'POST /v1/chat/completions', body, token ? { token } : {});
  await response.text();
  return response.status;
}

const sumTokens = (calls: readonly { readonly body: { max_tokens: number } }[]) =>
  calls.reduce((sum, { body }) => sum + 10 + body.max_tokens, 0);

beforeAll(() => scene.start(2, ['dana']), 120_000);

test('a token’s budget holds for two machines that share one model', async () => {
  const provider = await scene.serve('both');
  for (const at of [0, 1]) scene.share(at, `server-${at}`, { url: provider.url, concurrency: 1 });
  await scene.untilListed('both', 2);
  const { token } = await create({ name: 'shop', budget: { tokens: 1_000, per: 'day' } });
  await until(() => scene.mesh.nodes.every(({ peer }) => peer.tokens.budgetOf('shop').length > 0));

  const statuses = await Promise.all(Array.from({ length: 24 }, (_, at) => ask(at % 2, 'both', token)));
  expect(new Set(statuses)).toEqual(new Set([200, 429]));
  expect(sumTokens(provider.calls)).toBeGreaterThanOrEqual(900);
  expect(sumTokens(provider.calls)).toBeLessThanOrEqual(1_000);
  expect((await scene.readUsage(0, 'by=server&person=shop')).usage).toHaveLength(2);
}, 120_000);

test('a share’s budget and usage outlive a temporary machine', async () => {
  const provider = await scene.serve('job');

  /** Serves up to `count` calls on a new machine, which then ends. */
  async function runJob(count: number): Promise<number[]> {
    const node = await scene.mesh.start({
      operators: [scene.mesh.nodes[0]!.did],
      ephemeral: true,
      neverKeeper: true,
    });
    const { stop } = scene.share(scene.mesh.nodes.length - 1, 'llm', {
      url: provider.url,
      budget: { tokens: 500 },
    });
    await until(async () =>
      (await scene.modelsAt(0)).some((model) => model.name === 'job' && model.node === node.did),
    );

    const statuses: number[] = [];
    while (statuses.length < count) {
      statuses.push(await ask(0, 'job', statuses.length % 2 ? scene.tokens.dana : undefined));
    }
    await stop();
    await node.stop();
    await until(async () => !(await scene.modelsAt(0)).some(({ name }) => name === 'job'));
    return statuses;
  }

  expect([await runJob(3), await runJob(3)]).toEqual([
    [200, 200, 200],
    [200, 200, 429],
  ]);
  expect(sumTokens(provider.calls)).toBeLessThanOrEqual(500);

  const all = await scene.readUsage(0, 'by=model');
  expect([all.usage.find(({ model }) => model === 'job')?.calls, all.missing]).toEqual([5, []]);
  expect((await scene.readUsage(1, 'by=person', scene.tokens.dana)).usage).toMatchObject([
    { caller: 'dana', calls: 2 },
  ]);
}, 180_000);
