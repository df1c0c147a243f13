import { expect, test } from 'vitest';
import type { NodeId } from '../../../protocol/brand.ts';
import type { Clock, Transport } from '../../../protocol/ports.ts';
import { ClockOffsets } from './clock-offsets.ts';

const hourMs = 3_600_000;

/** `aheadMs` has each neighbour's clock, by a name that begins with `server` for a serve-only machine. */
function open(aheadMs: Record<string, number>) {
  const own = { aheadMs, steppedMs: 0 };
  const clock: Partial<Clock> = { steppedMs: () => own.steppedMs };
  const transport: Partial<Transport> = {
    peers: () => Object.keys(own.aheadMs) as NodeId[],
    clockAheadMs: (node) => (node in own.aheadMs ? own.aheadMs[node]! - own.steppedMs : undefined),
  };
  const clocks = new ClockOffsets(clock as Clock, transport as Transport, (node) =>
    node.startsWith('server'),
  );
  return { own, clocks };
}

test.each([
  ['noise', { a: -1_900, b: -1_900 }, 0],
  ['one wrong neighbour of two', { a: 0, b: -hourMs }, 0],
  ['two neighbours that agree', { a: -hourMs, b: -hourMs }, hourMs],
  ['an even split', { a: 0, b: -hourMs, c: -hourMs }, 0],
  ['a majority of serve-only machines', { a: 0, server1: -hourMs, server2: -hourMs, server3: -hourMs }, 0],
])('the error of a clock beside %s', (_, aheadMs, errorMs) => {
  expect(open(aheadMs).clocks.errorMs).toBe(errorMs);
});

test('of two nodes, the one whose clock has stepped is wrong, also once it is alone', () => {
  const { own, clocks } = open({ a: 0 });
  expect(clocks.errorMs).toBe(0);
  own.steppedMs = hourMs;
  expect([clocks.errorMs, clocks.falseStepsMs]).toEqual([hourMs, hourMs]);

  own.aheadMs = {};
  clocks.noteChange('a' as NodeId);
  expect(clocks.errorMs).toBe(hourMs);

  own.aheadMs = { a: hourMs };
  clocks.noteChange('a' as NodeId);
  expect(clocks.errorMs).toBe(0);
});

test('a node without neighbours follows its clock', () => {
  const { own, clocks } = open({});
  own.steppedMs = hourMs;
  expect(clocks.errorMs).toBe(0);
});

test('other neighbours decide only a tie among the judges', () => {
  const { clocks } = open({ a: 0, b: 0, c: hourMs, d: hourMs, e: hourMs, f: hourMs });
  const judgeBy = (...judges: string[]) => clocks.findErrorMs(() => judges as NodeId[]);
  expect([judgeBy('a', 'b'), judgeBy('a', 'c'), judgeBy('c'), judgeBy('gone')]).toEqual([
    0,
    0,
    -hourMs,
    undefined,
  ]);
});
