import { expect, test } from 'vitest';
import { callLimits } from '../../../protocol/calls/index.ts';
import { WaitingInputs } from './waiting-inputs.ts';

test('inputs wait only while they fit the limit together', async () => {
  const inputs = new WaitingInputs();
  const half = { pages: [new Uint8Array(callLimits.waitingBytesMax / 2)] };
  const first = Promise.withResolvers<string>();
  const waiting = inputs.hold('ada', half, () => first.promise);

  await expect(inputs.hold('ada', half, async () => 'second')).rejects.toMatchObject({ kind: 'overloaded' });
  expect(await inputs.hold('ada', 'small', async () => 'small')).toBe('small');

  first.resolve('first');
  await waiting;
  expect(await inputs.hold('ada', half, async () => 'second')).toBe('second');
});

test('one caller leaves room for the others', async () => {
  const inputs = new WaitingInputs();
  const tenth = new Uint8Array(Math.floor(callLimits.waitingBytesMax / 10));
  for (let count = 0; count < 8; count += 1) {
    void inputs.hold('batch', tenth, () => Promise.withResolvers().promise);
  }

  await expect(inputs.hold('batch', tenth, async () => 'done')).rejects.toMatchObject({ kind: 'overloaded' });
  expect(await inputs.hold('ada', tenth, async () => 'done')).toBe('done');
});
