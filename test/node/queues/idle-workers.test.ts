import { expect, test } from 'vitest';
import { runStudy } from '../../sim/studies/run-study.ts';

const workerCount = 20;
const seconds = 60;

async function countEvents(onStart: string): Promise<number> {
  const code = `import { defineAgent } from 'ampmesh';
export const team = Array.from({ length: ${workerCount} }, (_, at) => defineAgent({ name: 'w' + at, onStart(self) { ${onStart} } }));`;
  const phases = { bootMs: 1_000, runMs: seconds * 1_000, settleMs: 0 };
  return (await runStudy('ts', code, { phases })).eventCount;
}

test('an idle queue worker causes at most one event each second', async () => {
  const serve = "self.agent.queue('tasks').serve(() => 1);";
  // One worker in both runs, so that the keepers' own heartbeats cancel out.
  const added = (await countEvents(serve)) - (await countEvents(`if (at === 0) ${serve}`));
  const perSecond = added / (workerCount - 1) / seconds;

  expect(perSecond).toBeGreaterThan(0);
  expect(perSecond).toBeLessThanOrEqual(1);
});
