import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import * as z from 'zod';
import { toCheckedSchema } from './checked-schema.ts';

async function findProblem(schema: object, value: unknown): Promise<string | undefined> {
  const { issues } = await toCheckedSchema('The input', schema)['~standard'].validate(value);
  return issues?.[0]?.message;
}

const small = fc.integer({ min: 0, max: 3 });
const { schema: schemas } = fc.letrec<{ schema: z.ZodType }>((tie) => ({
  schema: fc.oneof(
    { maxDepth: 3 },
    fc.constantFrom(
      z.null(),
      z.boolean(),
      z.int(),
      z.literal('a'),
      z.enum(['a', 'ab']),
      z.string().regex(/^a+$/),
    ),
    small.chain((n) =>
      fc.constantFrom(z.number().min(n), z.number().gt(n), z.number().max(n), z.number().lt(n)),
    ),
    small.chain((n) => fc.constantFrom(z.string().min(n), z.string().max(n))),
    fc
      .tuple(tie('schema'), small)
      .chain(([element, n]) => fc.constantFrom(z.array(element).min(n), z.array(element).max(n))),
    fc
      .tuple(tie('schema'), tie('schema'))
      .chain(([a, b]) =>
        fc.constantFrom<z.ZodType>(
          z.union([a, b]),
          z.xor([a, b]),
          z.tuple([a], b),
          z.strictObject({ a, b: b.optional() }),
          z.object({ a }).catchall(b),
          z.record(z.string().max(1), a),
        ),
      ),
  ),
}));
const { value: values } = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 2 },
    fc.constantFrom(null, true, 0, 1, 1.5, 3, '', 'a', 'ab', 'aaa'),
    fc.array(tie('value'), { maxLength: 3 }),
    fc.dictionary(fc.constantFrom('a', 'b', 'ab'), tie('value')),
  ),
}));

test('a value fits the JSON Schema of a zod schema exactly if it fits that schema', async () => {
  const counts = { fitting: 0, other: 0 };

  await fc.assert(
    fc.property(schemas, fc.array(values, { minLength: 20, maxLength: 20 }), async (schema, samples) => {
      const { validate } = toCheckedSchema('The input', z.toJSONSchema(schema))['~standard'];
      for (const value of samples) {
        const fits = schema.safeParse(value).success;
        counts[fits ? 'fitting' : 'other'] += 1;
        expect((await validate(value)).issues === undefined).toBe(fits);
      }
    }),
    { seed: 1, numRuns: 500 },
  );
  expect(Math.min(counts.fitting, counts.other)).toBeGreaterThan(500);
});

test('a schema may refer to itself', async () => {
  const tree = { type: 'object', properties: { children: { type: 'array', items: { $ref: '#' } } } };

  expect(await findProblem(tree, { children: [{ children: [] }] })).toBeUndefined();
  expect(await findProblem(tree, { children: [{ children: [1] }] })).toBe('expected object');
});

test('a check that would take for ever ends with a problem', async () => {
  const level = (at: number) => ({ allOf: [{ $ref: `#/$defs/${at + 1}` }, { $ref: `#/$defs/${at + 1}` }] });
  const $defs = { ...Array.from({ length: 60 }, (_, at) => level(at)), 60: {} };

  expect(await findProblem({ $defs, $ref: '#/$defs/0' }, 1)).toContain('steps');
  expect(await findProblem({ $ref: '#' }, 1)).toContain('steps');
  expect(await findProblem({ pattern: '^(a+)+$' }, `${'a'.repeat(5_000)}!`)).toContain('pattern');
});

test.each([
  [{ $ref: 'https://example.org/schema' }, '$ref'],
  [{ properties: { a: { not: {} } } }, '`not`'],
  [{ pattern: '(?=a)' }, 'RE2'],
  [{ type: 'text' }, 'type'],
  [{ anyOf: Array.from({ length: 1_000 }, () => ({})) }, '1000 parts'],
])('a schema that cannot be checked is refused (%#)', (schema, reason) => {
  expect(() => toCheckedSchema('The input', schema)).toThrow(reason);
});
