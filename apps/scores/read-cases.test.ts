import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { readCases } from './read-cases.ts';
import { isRight } from './score-reply.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-cases-'));
afterAll(() => rmSync(folder, { recursive: true }));

function read(name: string, content: string, init = {}) {
  writeFileSync(join(folder, name), content);
  return readCases(join(folder, name), () => undefined, init);
}

test.each([
  ['a.yaml', '- { ask: How many?, answers: 18 }'],
  ['a.json', '[{"question": "How many?", "answers": [18], "subject": null}]'],
  ['a.jsonl', '{"question": "How many?", "answer": "18", "id": 3}\n'],
  ['a.csv', 'Question,Answer\nHow many?,18\n'],
  ['a.tsv', 'id\ttext\tlabel\n1\tHow many?\t18\n'],
])('%s gives the same case', async (name, content) => {
  expect(await read(name, content, { question: 'Count.' })).toMatchObject([
    { ask: expect.stringMatching(/^Count\.\s+How many\?$/), answers: ['18'], options: undefined },
  ]);
});

test('labels that repeat are the options, and a reply must end with one', async () => {
  const [first] = await read('a.csv', 'text,label\na,billing\nb,billing\nc,repairs\nd,Repairs\n');
  const replies = [
    `${'I think about it. '.repeat(30)}\nbilling`,
    'It is not billing',
    'It is not billing. The answer is repairs.',
  ];

  expect(first).toMatchObject({
    ask: expect.stringContaining('billing, repairs'),
    options: ['billing', 'repairs'],
  });
  expect(replies.map((reply) => isRight(first!, reply))).toEqual([true, false, false]);
});

test.each([
  ['a.yaml', '- { ask: Why?, answers: So }\n- { ask: How? }', /Case 2 .*needs an answer/],
  ['a.yaml', '- { ask: Why?, answers: c, options: [a, b] }', /Case 1 .*The options are a, b/],
  ['a.jsonl', '{"question": "Why?", "answers": ["So"]}\n{"question"', /Line 2 /],
  ['a.csv', 'text,label\na,x\nb,\n', /Row 3 .*"label"/],
])('a bad %s is refused with its place (%#)', async (name, content, cause) => {
  await expect(read(name, content)).rejects.toThrow(cause);
});
