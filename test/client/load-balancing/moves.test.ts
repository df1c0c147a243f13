/** The wire form of moves, and one case of the mechanism. `python/tests/test_places.py` replays the same table. */
import { expect, test } from 'vitest';
import { digestTerms, type MoveScope, readCallScope, writeCallId } from '../../../protocol/calls/index.ts';
import table from '../../../python/tests/moves.json' with { type: 'json' };
import { hour, interceptFrames, play, range, report, settle } from './scene.ts';

test.each(table.ids)('the id $id has the scope $scope', ({ id, number, scope }) => {
  expect(readCallScope(id)).toBe(scope);
  if (number !== undefined) expect(writeCallId('s', number, scope as MoveScope)).toBe(id);
});

test('terms have the same digest as in Python, and each differs from the others', () => {
  const digests = table.terms.map(({ digest }) => digest);
  expect(table.terms.map(digestTerms)).toEqual(digests);
  expect(new Set(digests).size).toBe(digests.length);
});

test('a call behind a long one moves to an idle replica', () =>
  play({}, async (scene, mesh) => {
    await mesh.startOn(0, scene.worker('near'));
    await scene.pool(1);
    const [other] = await scene.callers(1);
    const long = other!.call(report, '20000', hour);
    await mesh.sleep(500);

    expect((await settle([mesh.user.call(report, '2000')])).seconds).toBeLessThan(2.3);
    expect(scene.counts).toEqual({ near: 1, w0: 1 });
    await long;
  }));

test('a call that need not wait takes two frames', () =>
  play({}, async (scene, mesh) => {
    await scene.pool(2);
    await Promise.all(range(2, () => mesh.user.call(report, '0')));
    let frameCount = 0;
    interceptFrames((_, send) => {
      frameCount += 1;
      send();
    });

    for (let at = 0; at < 10; at++) await mesh.user.call(report, '100');
    expect(frameCount).toBe(20);
  }));
