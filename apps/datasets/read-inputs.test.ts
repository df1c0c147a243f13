/** How the skill's schema picks and converts the cells and lines of a file. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync, zstdCompressSync } from 'node:zlib';
import { afterAll, expect, test } from 'vitest';
import * as z from 'zod';
import { toJsonSchema } from '../../client/define/skills/schema.ts';
import { openInputCheck } from '../batches/check-inputs.ts';
import { editXmlParts, sheetLibrary } from '../documents/files/spreadsheet.ts';
import { type ReadInputsInit, readInputs } from './read-inputs.ts';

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

const manyLines = '{"zip":"0123456789","unitPrice":2}\n'.repeat(40_000);

function writeBook(sheets: readonly unknown[][][]): Uint8Array {
  const { utils, write } = sheetLibrary();
  const book = utils.book_new();
  for (const rows of sheets) utils.book_append_sheet(book, utils.aoa_to_sheet(rows));
  return write(book, { type: 'buffer' });
}

async function read(
  name: string,
  content: string | Uint8Array,
  isTyped: boolean,
  init: Partial<ReadInputsInit> = {},
) {
  const schemas = { input: isTyped ? order : undefined };
  const notes: string[] = [];
  writeFileSync(join(folder, name), content);
  const rows = await Array.fromAsync(
    readInputs(
      join(folder, name),
      { name: 'ship', schemas },
      { ...init, onNote: (note) => notes.push(note) },
    ),
  );

  const findProblem = openInputCheck(schemas.input);
  for (const { input, place } of rows) {
    if (findProblem(input) !== undefined) throw new Error(`${place}: ${findProblem(input)}`);
  }
  return {
    inputs: rows.map((row) => row.input),
    keys: rows.map((row) => row.key),
    kept: rows.map((row) => row.kept),
    notes,
  };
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
  ['a.csv', "zip,unitPrice,due\n'=1+1,-2,2027-03-04\n", [{ zip: "'=1+1", unitPrice: -2, due: '2027-03-04' }]],
  ['a.csv', 'unitPrice, zip, due\n2, N1, 2027-03-04\n', [{ zip: 'N1', unitPrice: 2, due: '2027-03-04' }]],
  ['a.csv', 'Orders\n\nzip,unitPrice\nN1,2\n', [{ zip: 'N1', unitPrice: 2 }]],
  ['a.csv', 'sep=;\nzip;unitPrice\nN1;2,5\n', [{ zip: 'N1', unitPrice: 2.5 }]],
  ['a.jsonl', '{"zip":"NaN","unitPrice":2,"score":NaN}', [{ zip: 'NaN', unitPrice: 2 }]],
  [
    'a.xlsx',
    writeBook([
      [['Read me']],
      [
        ['zip', 'unitPrice', 'due', 'other'],
        [
          { t: 'n', v: 1067, z: '00000' },
          { t: 'n', v: 0.25, z: '0%' },
          { t: 'n', v: 46_450, z: 'dd.mm.yy' },
          { t: 'e', v: 7 },
        ],
      ],
    ]),
    [{ zip: '01067', unitPrice: 0.25, due: '2027-03-04' }],
  ],
  ['a.txt', '\uFEFF{"zip":"1","unitPrice":2,"id":7}\r\n\r\n', [{ zip: '1', unitPrice: 2 }]],
])('%s gives a typed skill its fields (%#)', async (name, content, inputs) => {
  expect((await read(name, content, true)).inputs).toEqual(inputs);
});

test.each([
  ['a.txt', 'one, two\n\n{"a": 1}\n', {}, ['one, two', '{"a": 1}']],
  ['a.jsonl', '"one\\ntwo"\n', {}, ['one\ntwo']],
  ['a.csv', 'question\nWho, and why?\nWhen?\n', {}, ['Who, and why?', 'When?']],
  ['a.csv', 'P(a|b),q\n1|2|3,Who?\n', { column: 'q' }, ['Who?']],
  ['a.csv', 'id,question\n1,Who?\n', { column: 'question' }, ['Who?']],
  ['a.jsonl', '{"id": 1, "question": "Who?"}\n', { column: 'question' }, ['Who?']],
  ['a.jsonl', '{"turns": [{"text": "Who?"}]}\n', { column: 'turns.0.text' }, ['Who?']],
  ['a.jsonl', '{"pair": [1, true]}\n', { column: 'pair' }, ['[1,true]']],
  ['a.json', '[\n  "first",\n  "second"\n]', {}, ['first', 'second']],
  ['a.json', '"first"\n"second"\n', {}, ['first', 'second']],
  ['a.csv', 'id,q\n1,a\n2,b\n3,The sum of 1 and 2?\n', { column: 'q' }, ['a', 'b', 'The sum of 1 and 2?']],
  ['a.csv', 'id,q\n1,a\n2,b\n3,sum\n', { column: 'q' }, ['a', 'b', 'sum']],
  ['a.tsv', 'id\tq\n1\t"Hi" she said\n2\t5" disk\n', { column: 'q' }, ['"Hi" she said', '5" disk']],
  ['a.csv', Buffer.from('q\nGröße\n', 'latin1'), { encoding: 'windows-1252' }, ['Größe']],
  [
    'a.xlsx',
    editXmlParts(writeBook([[['q'], ['SMILE']]]), (xml) => xml.replace('SMILE', '&#128578;')),
    {},
    ['🙂'],
  ],
])('%s gives a skill its texts (%#)', async (name, content, init, inputs) => {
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
  ['a.csv', 'zip;unitPrice\nA;1.250\nB;3.100\n', true, /Row 2 .*can be 1.25 or 1250/],
  ['a.csv', 'zip,ZIP ,unit price,Unit_price\nA,B,1,2\n', true, /several columns "unitPrice"/],
  ['a.csv', 'id,question\n1,Who?\n', false, /--column/],
  ['a.csv', 'zip,unitPrice\nA,5 million\n', true, /Row 2 .*"5 million"/],
  ['a.csv', 'zip,unitPrice\nA,25%\n', true, /Row 2 .*"25%"/],
  ['a.csv', 'zip,unitPrice\nA,1234567890123456789\n', true, /Row 2 .*unitPrice/],
  ['a.csv', 'zip,unitPrice\nA,1\nB,2,3\n', true, /Row 3 .*more cells/],
  ['a.csv', 'zip,unitPrice\nA,1\n"B,2\nC,3\n', true, /Row 3 .*never closed/],
  ['a.csv', 'zip,unitPrice\n"A,1\nB 5" wide,2\n', true, /Row 2 .*quotation mark/],
  ['a.jsonl', '{"zip":"1","unitPrice":NaN}\n', true, /Line 1 .*NaN/],
  ['a.json', '[{"zip":"1","unitPrice":2}, {"zip"', true, /not JSON/],
  ['a.jsonl.gz', gzipSync(manyLines).subarray(0, -20), true, /cannot be read/],
  ['a.jsonl.zst', zstdCompressSync(manyLines).subarray(0, -20), true, /cannot be read/],
  ['a.csv', Buffer.from('q\nGröße 1 × 3\n', 'latin1'), false, /cannot be detected.*--encoding windows-1252/s],
  ['a.txt', Buffer.from(`${manyLines}Gr\xf6\xdfe\n`, 'latin1'), false, /Line 40001 .*not UTF-8/],
  ['a.txt', gzipSync('a'), false, /no text/],
  ['a.parquet', 'PAR1\0\0\0\0PAR1', true, /as Parquet/],
  [
    'a.xlsx',
    writeBook([
      [
        ['zip', 'unitPrice'],
        ['A', { t: 'e', v: 7 }],
      ],
    ]),
    true,
    /Row 2 .*#DIV/,
  ],
  [
    'a.xlsx',
    writeBook([
      [
        ['zip', 'unitPrice'],
        [2 ** 60, 1],
      ],
    ]),
    true,
    /Row 2 .*digits are lost/,
  ],
  [
    'a.xlsx',
    writeBook([
      [['text'], ['a']],
      [['text'], ['b']],
    ]),
    false,
    /Several sheets/,
  ],
  ['a.jsonl', '{"zip":"1","unitPrice":2}\n\n{"zip":\n', true, /Line 3 .* not JSON/],
])('a bad %s is refused with its cause (%#)', async (name, content, isTyped, cause) => {
  await expect(read(name, content, isTyped)).rejects.toThrow(cause);
});

test.each([
  ['a.csv', 'Order no,zip,unitPrice\n007,N1,2\n', true],
  ['a.csv', 'Order no,text\n007,hello\n', false],
  ['a.jsonl', '{"order no":"007","zip":"N1","unitPrice":2}\n', true],
])('%s with %j keeps a column beside the input', async (name, content, isTyped) => {
  const { inputs, kept, notes } = await read(name, content, isTyped, { keep: ['order no'] });
  expect({ kept, notes }).toEqual({ kept: [{ 'order no': '007' }], notes: [] });
  expect(JSON.stringify(inputs)).not.toContain('007');
});

test.each([
  ['number,state,traceId', '=1+1'],
  ['number,state,city', "'=1+1"],
  ['id,state,city', "'=1+1"],
  ['id,name,city', "'=1+1"],
])('only a file of results loses the apostrophe before a formula (%s)', async (columns, text) => {
  const { inputs } = await read('a.csv', `${columns},text\n1,a,b,'=1+1\n`, false, { column: 'text' });
  expect(inputs).toEqual([text]);
});

test('a last row that is labelled as the total is left out, and named', async () => {
  const { inputs, notes } = await read('a.csv', 'zip,unitPrice\nA,120\nB,340\nTotal,460\n', true);
  expect(inputs).toHaveLength(2);
  expect(notes).toEqual([expect.stringMatching(/^Row 4 .* total/)]);
});

test('any JSON value is kept, and a field that no row has is refused', async () => {
  const lines = '{"q":"a","gold":true,"meta":{"tags":["x"]}}\n{"q":"b","gold":null}\n';
  const { kept } = await read('a.jsonl', lines, false, { column: 'q', keep: ['gold', 'meta.tags'] });
  expect(kept).toEqual([
    { gold: true, 'meta.tags': ['x'] },
    { gold: null, 'meta.tags': null },
  ]);
  await expect(read('a.jsonl', lines, false, { keep: ['glod'] })).rejects.toThrow(/no field "glod"/);
});

test.each(['a.jsonl.gz', 'a.csv.gz'])('%s is read only as far as the caller asks', async (name) => {
  // The file is cut off after some megabytes, which a reader of the whole would notice.
  const text = name.includes('csv') ? `zip,unitPrice\n${'N1,2\n'.repeat(2_000_000)}` : manyLines.repeat(8);
  writeFileSync(join(folder, name), gzipSync(text).subarray(0, -20));
  const rows = readInputs(
    join(folder, name),
    { name: 'ship', schemas: { input: order } },
    { onNote: () => undefined },
  );

  expect((await rows.next()).value).toMatchObject({ input: { unitPrice: 2 } });
  await rows.return(undefined);
});
