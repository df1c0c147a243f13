/** `python/tests/test_checks.py` replays the same table. */
import { AmpError, defineAgent, defineSkill } from 'ampmesh/client';
import { testMesh } from 'ampmesh/testing';
import { expect, test } from 'vitest';
import { PassRates } from '../../../protocol/auction/index.ts';
import rows from '../../../python/tests/pass_rates.json' with { type: 'json' };

const capacity = { placeCount: 1, freeCount: 1, waitMs: 0, usualMs: 0, idleMs: 0 };
const draft = defineSkill({ name: 'draft', description: 'Drafts a text', readOnly: true });

test.each(rows)('$name', ({ verdicts, bids, refused = [], weighsPrices = false, merits }) => {
  const rates = new PassRates();
  for (const { worker, isRepeat, hasPassed } of verdicts) rates.note(worker, isRepeat, hasPassed);

  const whole = bids.map((bid) => ({ ...bid, pool: bid.bidder, capacity, confidence: 0.6, trust: 0.5 }));
  const weighed = new PassRates(rates.list()).weigh(whole, String, { refused, weighsPrices });
  expect(weighed.map(({ merit }) => (merit === undefined ? null : Number(merit.toFixed(4))))).toEqual(merits);
});

test('a misused or broken check ends its coalition early, and the error prints no result', () =>
  testMesh({ nodes: 1 }, async ({ start, user }) => {
    let runCount = 0;
    await start(
      defineAgent({
        name: 'writer',
        skills: [draft.handle(() => `secret ${runCount++}`, { concurrency: 1 })],
      }),
    );
    const parts = Object.fromEntries(Array.from({ length: 100 }, (_, at) => [`p${at}`, draft.with('')]));
    const form = (init: object) =>
      user.formCoalition({ goal: 'Draft', parts, ...init }).catch((error) => error);

    expect(String(await form({ prefer: 'price' }))).toContain('needs a `check`');
    expect(String(await form({ check: () => 'yes' }))).toContain('must return true or false');

    runCount = 0;
    const error = await form({ check: (text: string) => JSON.parse(text) });
    expect(error).toBeInstanceOf(AmpError);
    expect(runCount).toBeLessThan(40);
    expect(error.message).toContain('the check threw SyntaxError');
    expect(error.facts.refused.p0[0]).toMatchObject({
      worker: 'writer',
      result: expect.stringContaining('secret'),
    });
    expect(error.message + JSON.stringify(error.facts)).not.toContain('secret');
  }));
