/** Invented logs of similar hosts, with a fault on one host, one on 30 % and one on all. */
import { RandomStream } from '../../../sim/clock/random.ts';

const timeOf = (minute: number) => new Date(Date.UTC(2026, 2, 10, 15) + minute * 60_000).toISOString();
const windowFrom = (minute: number) => ({ since: timeOf(minute), until: timeOf(minute + 10) });

export const faults = {
  all: { window: windowFrom(70), text: 'upstream certificate has expired for payments gateway' },
  one: { window: windowFrom(110), text: 'write to spool failed: no space left on device' },
  some: { window: windowFrom(130), text: 'TypeError: basket total is undefined' },
};

export const hasBadRelease = (host: number) => [1, 4, 7].includes(host % 10);
export const oddHostOf = (hostCount: number) => hostCount - 2;

const chores = [
  'ntp sync',
  'dns refresh',
  'metrics push',
  'cache warmup',
  'log upload',
  'mirror check',
  'session sweep',
];
const hiccups = ['failed once, will retry', 'timed out, will retry', 'was slow', 'was skipped'];

export function writeHostLog(host: number, hostCount: number): string {
  const random = RandomStream.fromSeed(host);
  const below = (limit: number) => Math.floor(random.unit() * limit);
  const request = () => `req-${10_000_000 + below(89_999_999)}`;
  const lines: string[] = [];
  function repeat(count: number, from: number, minutes: number, write: () => string): void {
    for (let turn = 0; turn < count; turn++) {
      lines.push(`${timeOf(from + (turn * minutes) / count)} ${write()}\n`);
    }
  }

  repeat(150, 0, 150, () => `INFO ${request()} GET /cart 200 in ${5 + below(80)} ms`);
  repeat(12, 71, 6, () => `ERROR ${faults.all.text}`);
  if (host === oddHostOf(hostCount)) {
    repeat(1, 61, 0, () => 'ERROR ord-771204 card declined by issuer');
    repeat(12, 111, 6, () => `ERROR ${faults.one.text}`);
  } else repeat(1, 91, 0, () => 'INFO loaded config cfg-20931');

  if (hasBadRelease(host)) {
    repeat(1, 131, 0, () => 'INFO started release rel-4418');
    repeat(30, 132, 5, () => `ERROR ${request()} ${faults.some.text}`);
  }
  for (const start of [71, 111, 131]) {
    if (below(4) === 0) {
      repeat(
        1,
        start + below(8),
        0,
        () => `WARN ${chores[below(chores.length)]} ${hiccups[below(hiccups.length)]}`,
      );
    }
  }
  return lines.sort().join('');
}

export const quietLog = `${timeOf(0)} INFO ready\n`;
