import { expect, test } from 'vitest';
import { snippetWriters } from './call-snippets.ts';
import { buildField, type Field, readField } from './schema-form.ts';

const object = (properties: object, required: string[] = []) => ({ type: 'object', properties, required });
const text = { type: 'string' };

const flatten = (field: Field): Field[] => [field, ...field.fields.flatMap(flatten)];

/** Types into the fields with these labels, one after the other. */
function fill(schema: Record<string, unknown> | undefined, byLabel: Record<string, string>) {
  const typed: Record<string, string> = {};
  for (const [label, text] of Object.entries(byLabel)) {
    typed[flatten(buildField(schema, typed)).find((field) => field.label === label)!.name] = text;
  }
  return readField(buildField(schema, typed));
}

const list = (items: object) => ({ type: 'array', items });

test.each<[string, Record<string, unknown> | undefined, Record<string, string>, unknown]>([
  ['a text', undefined, { Input: ' a\r\nb' }, ' a\nb'],
  ['an empty optional field', object({ a: text, b: text }, ['a']), { a: '1' }, { a: '1' }],
  ['a default', object({ a: { type: 'integer', default: 2 } }, ['a']), {}, {}],
  ['a zero', object({ a: { type: 'number' } }), { a: '0' }, { a: 0 }],
  ['a no', object({ a: { type: 'boolean' } }), { a: '1' }, { a: false }],
  ['a choice of numbers', object({ a: { enum: [5, 7] } }), { a: '1' }, { a: 7 }],
  ['lines', object({ a: { type: 'array', items: text } }, ['a']), { a: 'x\n\ny' }, { a: ['x', 'y'] }],
  ['an empty list', object({ a: { type: 'array', items: text } }, ['a']), {}, { a: [] }],
  ['a nested object', object({ a: object({ b: text }, ['b']) }, ['a']), { 'a › b': 'x' }, { a: { b: 'x' } }],
  [
    'an optional object',
    object({ a: object({ b: text }, ['b']) }),
    { a: 'on', 'a › b': 'x' },
    { a: { b: 'x' } },
  ],
  ['an optional object that is left out', object({ a: object({ b: text }, ['b']) }), {}, {}],
  [
    'a list of objects',
    object({ a: list(object({ b: text }, ['b'])) }),
    { a: '7,3', 'a › 1 › b': 'x', 'a › 2 › b': 'y' },
    { a: [{ b: 'x' }, { b: 'y' }] },
  ],
  ['a list of numbers', object({ a: list({ type: 'number' }) }), { a: '1', 'a › 1': '2.5' }, { a: [2.5] }],
  ['a list of choices', object({ a: list({ enum: ['x', 'y', 'z'] }) }), { a: '2,0' }, { a: ['x', 'z'] }],
  ['an empty nullable text', object({ a: { anyOf: [text, { type: 'null' }] } }, ['a']), {}, { a: null }],
  ['a nullable text', object({ a: { type: ['string', 'null'] } }, ['a']), { a: '1' }, { a: '1' }],
  [
    'a nullable object',
    object({ a: { anyOf: [object({ b: text }), { type: 'null' }] } }, ['a']),
    {},
    { a: null },
  ],
  ['an optional object that refers to itself', object({ next: { $ref: '#' } }), { next: 'on' }, { next: {} }],
  [
    'pydantic’s optional number',
    object({ a: { anyOf: [{ type: 'integer' }, { type: 'null' }] } }),
    { a: '3' },
    { a: 3 },
  ],
  [
    'a reference',
    { ...object({ a: { $ref: '#/$defs/A' } }, ['a']), $defs: { A: { enum: ['x'] } } },
    { a: '0' },
    { a: 'x' },
  ],
  ['a schema that was too large to announce', { type: 'object' }, { Input: '{"a":1}' }, { a: 1 }],
  ['no fields', { ...object({}), additionalProperties: false }, {}, {}],
])('the form reads %s', (_, schema, typed, input) => {
  expect(fill(schema, typed)).toEqual(input);
});

test('a schema that refers to itself ends in a field for JSON', () => {
  const fields = flatten(buildField(object({ next: { $ref: '#' } }, ['next'])));
  expect(fields.map(({ kind }) => kind)).toEqual([...Array(6).fill('group'), 'json']);
});

test('bad JSON is refused with the name of its field', () => {
  expect(() => fill(object({ extras: { type: 'object' } }), { extras: '{a' })).toThrow(
    '“extras” must be JSON',
  );
});

test('each language gets the same call, with texts as texts', () => {
  const call = { skill: 'sort-mail', input: { a: "it's $HOME", b: [true, null] }, key: 'k 1' };
  const write = (language: keyof typeof snippetWriters, change = {}) =>
    snippetWriters[language]({ ...call, isText: false, isStream: false, environment: '', ...change });

  expect(write('Command')).toBe(
    `ampmesh call sort-mail --key='k 1' '{"a":"it'\\''s $HOME","b":[true,null]}'`,
  );
  expect(write('Command', { isText: true, input: '-5', key: undefined })).toBe(
    'ampmesh call sort-mail -- -5',
  );
  expect(write('Python')).toContain(
    `agent.call(sort_mail, {"a": "it's $HOME", "b": [True, None]}, key="k 1")`,
  );
  expect(write('TypeScript')).toMatch(/self\.call\(sortMail, \{.*\}, \{ key: "k 1" \}\);$/s);
});
