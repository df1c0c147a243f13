/** New instructions change nothing else in an agent file. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { withInstructions } from '../../../cli/improve/with-instructions.ts';

const layouts = [
  [
    '# Top\ncan:   X\ninstructions: Old.  # why\n\n# LLM\nmodel: {a: 1}\n',
    '# Top\ncan:   X\ninstructions: |-  # why\n  A.\n\n  B.\n\n# LLM\nmodel: {a: 1}\n',
  ],
  ['instructions: > # why\n    Old\n    text.\n\ncan: X', 'instructions: |- # why\n  A.\n\n  B.\n\ncan: X'],
  ['can: X\r\ninstructions: "Old"\r\n', 'can: X\r\ninstructions: |-\r\n  A.\r\n\r\n  B.\r\n'],
  ['can: X # last', 'can: X # last\ninstructions: |-\n  A.\n\n  B.\n'],
  ['instructions: Old\n  # indented\ncan: X\n', 'instructions: "A.\\n\\nB."\n  # indented\ncan: X\n'],
  ['{"can": "X", "instructions": "Old"}', '{"can": "X", "instructions": "A.\\n\\nB."}'],
  ['{"can": "X"}', '{"instructions": "A.\\n\\nB.", "can": "X"}'],
] as const;

test.each(layouts)('comments and layout stay: %j', (before, after) => {
  expect(withInstructions('a.yaml', before, 'A.\n\nB.')).toBe(after);
});

test('any text stays the text of that one field', async () => {
  const pieces = fc.constantFrom(
    '\n',
    ' ',
    '\t',
    '#',
    '---',
    'can: Y',
    '"',
    '\\',
    '|',
    '*a',
    'ü',
    '\u001b',
    '$&',
  );
  await fc.assert(
    fc.property(fc.constantFrom(...layouts), fc.string({ unit: pieces }), ([before], instructions) => {
      expect(parse(withInstructions('a.yaml', before, instructions))).toEqual({
        ...parse(before),
        instructions,
      });
    }),
    { seed: 1, numRuns: 200 },
  );
});

test('instructions that another field shares are refused', () => {
  for (const text of ['instructions: &a Old\ncan: *a\n', 'can: &a Old\ninstructions: *a\n']) {
    expect(() => withInstructions('a.yaml', text, 'New')).toThrow(/cannot be replaced safely/);
  }
});
