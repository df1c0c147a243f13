import { expect, test } from 'vitest';
import { snippetWriters } from './call-snippets.ts';
import { listFields, readFields } from './schema-form.ts';

const object = (properties: object, required: string[] = []) => ({ type: 'object', properties, required });
const text = { type: 'string' };

function fill(schema: Record<string, unknown> | undefined, typed: Record<string, string>) {
  const fields = listFields(schema);
  return readFields(fields, (name) => typed[fields.find((field) => field.name === name)!.label] ?? '');
}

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
  ['an optional object', object({ a: object({ b: text }, ['b']) }), { a: '{"b":"x"}' }, { a: { b: 'x' } }],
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
  const fields = listFields(object({ next: { $ref: '#' } }, ['next']));
  expect(fields).toMatchObject([{ label: 'next › next › next', kind: 'json' }]);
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
