/** Texts of an exact length in UTF-16 code units. */
import type { RandomStream } from '../../../sim/clock/random.ts';

const repeat = (unit: string, length: number) =>
  unit.repeat(Math.ceil(length / unit.length)).slice(0, length);

export const chinese = (length: number) => repeat('请审查这项修改并说明它是否可以合并。', length);

export const textKinds = {
  plain: (length: number) => repeat('Merge_the_change_', length),
  /** JSON escapes a fifth of it. */
  diff: (length: number) => repeat('+\tsum(rows, "price");\n;', length),
  chinese,
  /** A cut at any even length splits a pair. */
  emoji: (length: number) => `a${'🚀'.repeat((length - 1) >> 1)}`.padEnd(length, 'z').slice(0, length),
  cutEmoji: (length: number) => `${repeat('Ship_it_', length - 1)}\ud83d`.slice(0, length),
  nul: (length: number) => repeat('a.txt\0b.txt', length),
  /** JSON needs six characters for each. */
  controls: (length: number) => `a${repeat('\0\x01', length)}`.slice(0, length),
} as const;

export type TextKind = keyof typeof textKinds;

/** The limits and cuts of the protocol, and the lengths at which Chinese or escapes reach a limit in bytes. */
const thresholds = [
  64, 85, 128, 160, 200, 256, 500, 1_000, 2_000, 4_096, 8_192, 10_922, 21_845, 32_768, 43_690, 65_536,
  131_072,
];

/** Draws a length at or beside a threshold. If the place has a limit of its own, most are within that. */
export function drawLength(random: RandomStream, ownLimit = Infinity): number {
  const near = random.chance(0.8) ? thresholds.filter((threshold) => threshold < ownLimit) : thresholds;
  const all = Number.isFinite(ownLimit) ? [...near, ownLimit, ownLimit] : near;
  return all[random.below(all.length)]! + random.below(3) - 1;
}
