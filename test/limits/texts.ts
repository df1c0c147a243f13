/** Texts of an exact length in UTF-16 code units. */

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
