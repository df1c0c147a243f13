/** What `formCoalition` checks before its auction, and what it makes of the outcome. */
import { expect, test, vi } from 'vitest';
import * as z from 'zod';
import { formCoalition } from '../../../../client/define/auction/form-coalition.ts';
import type { DoneParts } from '../../../../client/define/auction/run-parts.ts';
import type { CoalitionInit } from '../../../../client/define/types.ts';
import { defineSkill } from '../../../../client.ts';
import { AmpError } from '../../../../protocol/errors.ts';
import { partial } from '../../../harness/partial.ts';

const shout = defineSkill({
  name: 'shout',
  description: 'Shouts a text',
  input: z.object({ text: z.string() }),
  output: z.object({ text: z.string().toUpperCase() }),
});
const parts = {
  first: shout.with({ text: 'a' }),
  second: shout.with({ text: 'b' }),
  third: shout.with({ text: 'c' }),
};
const workers = { first: 'ada', second: 'bo' };
const receipt = { subject: 'Greet' };

function form(options: object, run: Parameters<typeof formCoalition>[2]) {
  return formCoalition(undefined, partial<CoalitionInit>({ goal: 'Greet', parts, ...options }), run);
}

test.each([
  ['a skill without an input', { parts: { first: shout } }],
  ['a blank description', { parts: { first: { description: ' ', input: 'a' } } }],
  ['a preference for the price without a check', { prefer: 'price' }],
  ['no attempt', { attempts: 0 }],
])('a coalition with %s is refused before its auction', async (_name, options) => {
  const run = vi.fn();
  await expect(form(options, run)).rejects.toMatchObject({ code: 'AMP-1502' });
  expect(run).not.toHaveBeenCalled();
});

test('only the outputs of typed parts are parsed, for `onPart` and in the result', async () => {
  const onPart = vi.fn();
  const options = { parts: { first: parts.first, second: 'Shouts a text' }, onPart };
  const done = await form(options, async ({ onFinished }) => {
    onFinished?.('first', 'ada', { text: 'a' });
    return partial<DoneParts>({ results: { first: { text: 'a' }, second: { text: 'b' } }, workers, receipt });
  });

  expect(onPart.mock.calls).toEqual([[{ key: 'first', worker: 'ada', result: { text: 'A' } }]]);
  expect({ ...done }).toEqual({ results: { first: { text: 'A' }, second: { text: 'b' } }, workers });
  expect(done).toHaveProperty('receipt', receipt);
});

test('a failure counts an unreadable output as missing, and keeps results out of logged facts', async () => {
  const results = { first: { text: 'a' }, second: { text: 7 } };
  const facts = { results, workers, receipt, refused: {}, missing: ['third'] };
  const error = new AmpError('AMP-1505', 'The time is over.', facts);
  await expect(form({}, () => Promise.reject(error))).rejects.toBe(error);

  expect({ ...error.facts }).toEqual({ missing: ['third', 'second'] });
  expect(error.facts.results).toEqual({ first: { text: 'A' } });
});

test("a coalition with `onPart` still follows the requester's signal", async () => {
  const reason = new Error('the requester has left');
  const forming = form({ onPart: vi.fn(), signal: AbortSignal.abort(reason) }, ({ signal }) =>
    Promise.reject(signal?.reason),
  );
  await expect(forming).rejects.toBe(reason);
});
