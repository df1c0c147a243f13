import { expect, test } from 'vitest';
import { findNext } from './schedules.ts';

test.each([
  ['0 2 * * *', 1],
  ['0 2,14 * * *', 2],
])('"%s" runs %i times also on the days when the clocks change', (cron, count) => {
  for (const day of ['2027-03-28', '2027-10-31']) {
    const startMs = Date.parse(`${day}T00:00+02:00`);
    const times: number[] = [];
    for (let atMs = startMs; atMs < startMs + 86_400_000; times.push(atMs)) {
      const next = findNext({ cron, timezone: 'Europe/Berlin' }, atMs);
      atMs = next.ok ? next.value : Infinity;
    }
    // The last one is on the next day.
    expect(times).toHaveLength(count + 1);
  }
});
