import { setImmediate as settle } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { SimKernel } from '../../../sim/clock/kernel.ts';
import { createSimClock } from '../../../sim/shell/index.ts';
import { DialSlots, dialsAtOnceMax } from './dial-slots.ts';

test('a further dial starts when one ends or stays unanswered, but not while it shakes hands', async () => {
  const kernel = new SimKernel();
  const slots = new DialSlots(createSimClock(kernel));
  const started: (() => void)[] = [];
  const silentCount = 10;
  for (let dial = 0; dial < 1_000; dial++) {
    void slots.run(
      () => new Promise<void>((resolve) => started.push(resolve)),
      () => dial >= silentCount,
    );
  }
  expect(started).toHaveLength(dialsAtOnceMax);

  kernel.runFor(5_000);
  await settle();
  expect(started).toHaveLength(dialsAtOnceMax + silentCount);

  for (const end of started.slice(0, silentCount + 1)) end();
  await settle();
  expect(started).toHaveLength(dialsAtOnceMax + silentCount + 1);
});
