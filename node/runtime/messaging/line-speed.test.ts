import { expect, test } from 'vitest';
import { LineSpeed } from './line-speed.ts';

/** Nine frames of 28 kB leave at once. Returns the number of the first confirmation after which the line is slow. */
function findVerdict(confirmedAtMs: (index: number) => number): number | undefined {
  const speed = new LineSpeed();
  return [1, 2, 3, 4, 5, 6, 7, 8, 9].find((number) => {
    speed.noteConfirmed(28_000 * number, 0, confirmedAtMs(number));
    return speed.isSlow;
  });
}

test.each([
  ['a line of 2 Mbit/s', (number: number) => 112 * number, 5],
  ['that line, with confirmations in pairs', (number: number) => 224 * Math.ceil(number / 2), 5],
  ['a line of 100 Mbit/s', (number: number) => 2.24 * number, undefined],
  ['that line, with a round trip of 300 ms', (number: number) => 300 + 2.24 * number, undefined],
  ['a quick line between stalled processes', (number: number) => 400 * Math.ceil(number / 4), undefined],
])('the verdict on %s', (_, confirmedAtMs, verdict) => {
  expect(findVerdict(confirmedAtMs)).toBe(verdict);
});

test('single frames say nothing, and a quick line that slows down is found out', () => {
  const speed = new LineSpeed();
  for (let at = 1; at <= 10; at++) speed.noteConfirmed(28_000 * at, 1_000 * at, 1_000 * at + 300);
  expect(speed.isSlow).toBe(false);

  speed.noteConfirmed(480_000, 20_000, 20_002);
  const verdicts = [1, 2, 3, 4, 5, 6].map((number) => {
    speed.noteConfirmed(480_000 + 100_000 * number, 20_001, 20_002 + 400 * number);
    return speed.isSlow;
  });
  expect(verdicts).toEqual([false, false, false, false, false, true]);
});
