/** A careful worker takes its time, and sloppy ones are wrong at once. `python/tests/test_checks.py` replays the same table. */
import { defineAgent, defineSkill } from 'ampmesh';
import { testMesh } from 'ampmesh/testing';
import { expect, test } from 'vitest';
import rows from '../../../python/tests/careful_workers.json' with { type: 'json' };

const quote = defineSkill({ name: 'quote', description: 'Prices an item', readOnly: true });
const check = (result: unknown) => result === 'right';

function defineCareful(concurrency: number) {
  const skill = quote.handle(
    async (seconds) => {
      await new Promise((resolve) => setTimeout(resolve, 1_000 * Number(seconds)));
      return 'right';
    },
    { concurrency },
  );
  return defineAgent({ name: 'careful', skills: [skill] });
}

const defineSloppy = (number: number) =>
  defineAgent({ name: `sloppy${number}`, skills: [quote.handle(() => 'wrong')] });

const listParts = (length: number, seconds: number) =>
  Object.fromEntries(Array.from({ length }, (_, at) => [`item${at}`, quote.with(String(seconds))]));

test.each(rows)('every checked part reaches the careful worker if $name', (row) =>
  testMesh(async ({ start, user }) => {
    const sloppy = Array.from({ length: row.sloppyCount }, (_, at) => defineSloppy(at));
    await start(...sloppy, defineCareful(row.places));

    for (const seconds of row.seconds) {
      const parts = listParts(row.partCount, seconds);
      const { workers } = await user.formCoalition({ goal: 'Price', parts, check, timeoutMs: 600_000 });
      expect(Object.values(workers)).toEqual(Array(row.partCount).fill('careful'));
    }
  }),
);

test('a far better record outweighs that its worker has become slow', async () => {
  const results: string[] = [];

  for (const seed of [1, 2, 3, 4]) {
    await testMesh({ seed }, async ({ start, user }) => {
      await start(defineSloppy(0), defineCareful(16));

      for (const seconds of [...Array(20).fill(0.2), ...Array(6).fill(5)]) {
        const team = await user.formCoalition({ goal: 'Price', parts: listParts(1, seconds) });
        await user.rate(team, check(team.results.item0));
        if (seconds === 5) results.push(team.results.item0!);
      }
    });
  }
  // Merits are drawn at random, so the worse worker still gets about one part in eight.
  expect(results.filter(check).length / results.length).toBeGreaterThanOrEqual(0.75);
});

test('a worker that hangs still goes last, if another one passes half of the checks', () =>
  testMesh(async ({ start, user, sleep }) => {
    let runCount = 0;
    const skills = [quote.handle(() => (runCount++ % 2 === 0 ? 'wrong' : 'right'))];
    await start(defineAgent({ name: 'fair', skills }), defineCareful(16));
    const form = (seconds: number) =>
      user.formCoalition({ goal: 'Price', parts: listParts(1, seconds), check });
    for (let round = 0; round < 4; round++) await form(0.2);

    const hung = expect(form(1_000)).rejects.toMatchObject({ code: 'AMP-1407' });
    await sleep(10_000);
    expect((await form(1_000)).workers).toEqual({ item0: 'fair' });
    await hung;
  }));
