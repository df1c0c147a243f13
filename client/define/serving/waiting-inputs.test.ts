import { expect, test } from 'vitest';
import { callLimits } from '../../../protocol/calls/index.ts';
import { WaitingInputs } from './waiting-inputs.ts';

test('inputs wait only while they fit the limit together', async () => {
  const inputs = new WaitingInputs();
  const half = { pages: [new Uint8Array(callLimits.waitingBytesMax / 2)] };
  const first = Promise.withResolvers<string>();
  const waiting = inputs.hold(half, () => first.promise);

  await expect(inputs.hold(half, async () => 'second')).rejects.toMatchObject({ kind: 'overloaded' });
  expect(await inputs.hold('small', async () => 'small')).toBe('small');

  first.resolve('first');
  await waiting;
  expect(await inputs.hold(half, async () => 'second')).toBe('second');
});
