/** How the node reads a thin agent's frames, errors and schemas. */
import { expect, test } from 'vitest';
import { AgentCalls } from '../../../client/thin/agent-calls.ts';
import { toCheckedSchema } from '../../../client/thin/checked-schema.ts';
import { defineThinAgent, readJoin } from '../../../client/thin/define-thin-agent.ts';
import { fromFrameError, toFrameError } from '../../../client/thin/frame-errors.ts';
import { readFrame } from '../../../client/thin/read-frame.ts';
import { AmpError } from '../../../protocol/errors.ts';

const head = { type: 'call_reply', id: 'h0' };
const readReply = (fields: object) => readFrame(JSON.stringify({ ...head, ...fields }));

test.each([
  [{ value: null, error: null, spent: null }, { value: null }],
  [{ value: { a: null } }, { value: { a: null } }],
  [{ spent: { tokens: 0, cost: null } }, { spent: { tokens: 0 } }],
  [{ error: { message: '', code: null, data: null } }, { error: { message: '', data: null } }],
])('in %j, null is absent unless it is data', (sent, read) => {
  expect(readReply(sent)).toEqual({ frame: { ...head, ...read } });
});

test('in a join and its skills, null is absent', () => {
  const join = { type: 'join', name: 'ann' };
  const skill = { name: 'weigh', description: 'Weighs a parcel' };
  const sent = { ...join, did: null, skills: [{ ...skill, input: null, state: null }] };

  expect(readJoin(sent)).toEqual({ ...join, skills: [skill] });
});

test('the options of a join are those of the agent', () => {
  const options = {
    name: 'ann',
    description: 'Weighs',
    concurrency: 3,
    budget: { calls: 2 },
    runOnce: ['topics'],
  };
  const join = readJoin({ type: 'join', topics: ['news'], ...options });

  expect(defineThinAgent(join, new AgentCalls(() => undefined))).toMatchObject(options);
});

test.each(['call', 'stream', 'submit', 'formCoalition', 'emit'])('%s keeps a long integer', (method) => {
  const read = readFrame(`{"type":"call","id":1,"method":"${method}","value":9007199254740993}`);
  expect(read).toMatchObject({ frame: { value: 9007199254740993n } });
});

test('a frame has at most 262,144 bytes, and the refusal of a longer one keeps its id', () => {
  const room = 262_144 - JSON.stringify({ ...head, value: '' }).length;
  const value = '東'.repeat(Math.floor(room / 3)) + 'x'.repeat(room % 3);

  expect(readReply({ value }).error).toBeUndefined();
  expect(readReply({ value: `${value}x` })).toMatchObject({ ...head, error: { code: 'AMP-1002' } });
});

test.each([
  [{ spent: { tokens: -1 } }, 'AMP-1005'],
  [{ value: { constructor: 1 } }, 'AMP-1004'],
])('the refusal of %j keeps the id, so that nothing waits for the frame', (fields, code) => {
  expect(readReply(fields)).toMatchObject({ ...head, error: { code } });
});

test('an error of the node that a handler passes on is unchanged, also its hidden facts', () => {
  const error = new AmpError('AMP-2102', 'Nothing is left.', { limit: 3 });
  Object.defineProperty(error.facts, 'results', { value: { a: 1 } });
  const passed = fromFrameError(JSON.parse(JSON.stringify(toFrameError(error))));

  expect(passed).toBeInstanceOf(AmpError);
  expect(passed).toMatchObject({
    code: 'AMP-2102',
    message: error.message,
    facts: { limit: 3, results: { a: 1 } },
  });
});

test.each(['ENOENT', 'toString'])('an error with the code %s is the agent’s own', (code) => {
  const error = fromFrameError({ code, message: 'No.' });

  expect(error).toMatchObject({ name: 'Error', message: 'No.' });
  expect(toFrameError(error).code).toBe('AMP-1522');
});

test.each([
  [{ type: ['string', 'null'] }, null, 0, []],
  [{ const: 0 }, 0, false, []],
  [{ const: null }, null, 0, []],
  [{ minimum: 0 }, 0, -1, []],
  [{ maximum: 0 }, 0, 1, []],
  [{ exclusiveMinimum: 0 }, 1, 0, []],
  [{ exclusiveMaximum: 0 }, -1, 0, []],
  [{ maxLength: 1 }, '🌧', 'ab', []],
  [{ minLength: 1, format: 'email' }, 'a', '', []],
  [{ pattern: 'b' }, 'abc', 'ac', []],
  [{ oneOf: [{ minimum: 0 }, { minimum: 2 }] }, 1, 2, []],
  [{ $defs: { 'a/~1': { minimum: 1 } }, $ref: '#/$defs/a~1~01' }, 1, 0, []],
  [{ $defs: { a: {} }, $ref: '#/$defs/a', allOf: [{ maximum: 1 }] }, 1, 2, []],
  [{ multipleOf: 0.1 }, 0.3, 0.35, []],
  [{ enum: [{ a: 1, b: [2] }] }, { b: [2], a: 1 }, { a: 1 }, []],
  [
    { uniqueItems: true },
    [1, '1'],
    [
      { a: 1, b: 2 },
      { b: 2, a: 1 },
    ],
    [],
  ],
  [{ contains: { const: 1 } }, [0, 1], [0], []],
  [{ contains: { const: 1 }, minContains: 0, maxContains: 1 }, [0], [1, 1], []],
  [{ items: [{ const: 1 }], additionalItems: false }, [1], [1, 2], [1]],
  [{ minProperties: 1 }, { a: 1 }, {}, []],
  [{ maxProperties: 0 }, {}, { a: 1 }, []],
  [{ patternProperties: { '^a': { const: 1 } } }, { ab: 1, b: 2 }, { ab: 2 }, ['ab']],
  [{ patternProperties: { '^a': true }, additionalProperties: false }, { ab: 1 }, { b: 1 }, ['b']],
  [{ required: ['valueOf'] }, { valueOf: null }, {}, ['valueOf']],
  [{ properties: { a: { prefixItems: [true], items: false } } }, { a: [1] }, { a: [1, 2] }, ['a', 1]],
])('the schema %j takes %j, and refuses %j at %j', async (schema, fitting, other, path) => {
  const { validate } = toCheckedSchema('The input', schema)['~standard'];

  expect(await validate(fitting)).toEqual({ value: fitting });
  expect(await validate(other)).toMatchObject({ issues: [{ path }] });
});

test('each value has its own 3,000,000 steps', async () => {
  const schema = { items: { allOf: Array.from({ length: 998 }, () => ({})) } };
  const { validate } = toCheckedSchema('The input', schema)['~standard'];

  expect((await validate(Array(600).fill(0))).issues).toHaveLength(1);
  expect((await validate(Array(400).fill(0))).issues).toBeUndefined();
});

test.each([
  ...['if', 'not', 'dependentRequired', 'unevaluatedProperties'].map((key) => ({ [key]: {} })),
  { $ref: '#/$defs/missing' },
  { allOf: Array.from({ length: 11 }, () => ({ pattern: 'a{1000}' })) },
])('a schema that the node would not enforce is refused (%#)', (schema) => {
  expect(() => toCheckedSchema('The input', schema)).toThrow(expect.objectContaining({ code: 'AMP-1502' }));
});
