/** A real LLM bids, works, checks a claim and votes, with no timeout set. `THINKING_MODEL_URL` names its server. */
import { expect, test } from 'vitest';
import { useScene } from '../sharing/scene.ts';
import { timed } from './slow-llm.ts';
import { capital, startTrio, vote } from './trio.ts';

const { THINKING_MODEL_URL: url, THINKING_MODEL: model = 'smollm3' } = process.env;
const scene = useScene();

async function show(run: () => Promise<object>) {
  const { end, seconds } = await timed(run);
  process.stdout.write(
    `${seconds} s: ${end instanceof Error ? end : JSON.stringify({ ...end, certificate: undefined })}\n`,
  );
  return end;
}

test.runIf(url)('three kinds of agents think with a real model', { timeout: 1_200_000 }, async () => {
  const chair = await startTrio(scene, url!, model);

  const team = await show(() => chair.formCoalition({ goal: 'Name a capital', parts: { capital } }));
  expect.soft(team).toMatchObject({ results: { capital: expect.stringContaining('Rom') } });

  const claim = await show(async () => {
    await chair.graph.claim('Rome is in Italy.');
    const read = async () => (await chair.graph.query())[0]!;
    await expect
      .poll(() => read().then((one) => one.support + one.dispute), { timeout: 300_000, interval: 1_000 })
      .toBe(2);
    return read();
  });
  expect.soft(claim).toMatchObject({ support: 2 });

  expect
    .soft(await show(() => chair.decide({ ...vote, rule: 'byzantine' })))
    .toMatchObject({ outcome: 'yes' });
  await show(() => scene.operate(0, 'GET /shared-models/usage'));
});
