/** How the skill's schema picks and converts the cells and lines of a file. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import * as z from 'zod';
import { openInputCheck } from '../../apps/batches/check-inputs.ts';
import { toJsonSchema } from '../../client/define/skills/schema.ts';
import { type ReadInputsInit, readInputFile, toInputs } from './read-inputs.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-inputs-'));
afterAll(() => rmSync(folder, { recursive: true }));

const order = toJsonSchema(
  z.object({
    zip: z.string(),
    unitPrice: z.number(),
    isGift: z.boolean().optional(),
    tags: z.array(z.string()).optional(),
    due: z.date().optional(),
  }),
);

async function read(name: string, content: string, isTyped: boolean, init: ReadInputsInit = {}) {
  const schemas = { input: isTyped ? order : undefined };
  writeFileSync(join(folder, name), content);
  const found = toInputs(await readInputFile(join(folder, name)), { name: 'ship', schemas }, init);

  const findProblem = openInputCheck(schemas.input);
  for (const [at, input] of found.inputs.entries()) {
    if (findProblem(input) !== undefined) throw new Error(`${found.nameInput(at)}: ${findProblem(input)}`);
  }
  return found;
}

test.each([
  ['a.csv', 'zip,unitPrice\n01067,1.5\n', [{ zip: '01067', unitPrice: 1.5 }]],
  ['a.csv', 'zip,unitPrice,isGift\n,1.5,\n', [{ zip: '', unitPrice: 1.5 }]],
  [
    'a.csv',
    'ZIP;Unit price;Is gift\r\n01067;1.234,5;yes\r\n;;\r\n10115;2;\r\n',
    [
      { zip: '01067', unitPrice: 1234.5, isGift: true },
      { zip: '10115', unitPrice: 2 },
    ],
  ],
  [
    'a.tsv',
    'zip\tunit_price\ttags\tisGift\nN1\t3\t"[""a""]"\t0\n',
    [{ zip: 'N1', unitPrice: 3, tags: ['a'], isGift: false }],
  ],
  ['a.csv', "zip,unitPrice,due\n'=1+1,-2,2027-03-04\n", [{ zip: '=1+1', unitPrice: -2, due: '2027-03-04' }]],
  ['a.csv', 'unitPrice, zip, due\n2, N1, 2027-03-04\n', [{ zip: 'N1', unitPrice: 2, due: '2027-03-04' }]],
  ['a.txt', '\uFEFF{"zip":"1","unitPrice":2,"id":7}\r\n\r\n', [{ zip: '1', unitPrice: 2 }]],
])('%s with %j gives a typed skill its fields', async (name, content, inputs) => {
  expect((await read(name, content, true)).inputs).toEqual(inputs);
});

test.each([
  ['a.txt', 'one, two\n\n{"a": 1}\n', {}, ['one, two', '{"a": 1}']],
  ['a.jsonl', '"one\\ntwo"\n', {}, ['one\ntwo']],
  ['a.csv', 'question\nWho, and why?\nWhen?\n', {}, ['Who, and why?', 'When?']],
  ['a.csv', 'id,question\n1,Who?\n', { column: 'question' }, ['Who?']],
  ['a.jsonl', '{"id": 1, "question": "Who?"}\n', { column: 'question' }, ['Who?']],
])('%s with %j and %j gives a skill its texts', async (name, content, init, inputs) => {
  expect((await read(name, content, false, init)).inputs).toEqual(inputs);
});

test('a key has its own column, and what is left out is named', async () => {
  const { keys, notes } = await read('a.csv', 'customer,zip,unitPrice,note\nada,1,2,x\n', true, {
    key: 'customer',
  });
  expect(keys).toEqual(['ada']);
  expect(notes).toEqual([expect.stringMatching(/: note\. .*--keep/)]);
});

test.each([
  ['a.csv', 'zip,price\n1,2\n', true, /no column "unitPrice"/],
  ['a.csv', 'zip,unitPrice\nA,1\nB,soon\n', true, /Row 3 .*unitPrice/],
  ['a.csv', 'zip,unitPrice\nA,1\nB,\n', true, /Row 3 .*unitPrice/],
  ['a.csv', 'zip,unitPrice,due\nA,1,3/4/2027\n', true, /Row 2 .*due is "3\/4\/2027".*2027-03-04/],
  ['a.csv', 'zip;unitPrice\nA;1.250\nB;3.100\n', true, /cannot be read reliably/],
  ['a.csv', 'zip,ZIP ,unit price,Unit_price\nA,B,1,2\n', true, /several columns "unitPrice"/],
  ['a.csv', 'id,question\n1,Who?\n', false, /--column/],
  ['a.csv', 'zip,unitPrice\n', true, /no inputs/],
  ['a.jsonl', '{"zip":"1","unitPrice":2}\n\n{"zip":\n', true, /Line 3 .* not JSON/],
  ['a.txt', 'x\n'.repeat(100_001), false, /at most 100,000/],
])('a bad %s is refused with its cause (%#)', async (name, content, isTyped, cause) => {
  await expect(read(name, content, isTyped)).rejects.toThrow(cause);
});

test.each([
  ['a.csv', 'Order no,zip,unitPrice\n007,N1,2\n', true],
  ['a.csv', 'Order no,text\n007,hello\n', false],
  ['a.jsonl', '{"order no":"007","zip":"N1","unitPrice":2}\n', true],
])('%s with %j keeps a column beside the input', async (name, content, isTyped) => {
  const { inputs, kept, notes } = await read(name, content, isTyped, { keep: 'order no' });
  expect({ kept, notes }).toEqual({ kept: [{ 'order no': '007' }], notes: [] });
  expect(JSON.stringify(inputs)).not.toContain('007');
});
