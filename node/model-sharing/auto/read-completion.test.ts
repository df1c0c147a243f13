import { expect, test } from 'vitest';
import { addField, findFirstMark, readCompletion } from './read-completion.ts';

const toStream = (...events: object[]) =>
  events.map((one) => `event: x\ndata: ${JSON.stringify(one)}\n\n`).join('');
const call = { type: 'function_call', call_id: 'c1', name: 'f', arguments: '{"a": 1}' };
const use = { type: 'tool_use', id: 'c1', name: 'f', input: { a: 1 } };
const chunk = (part: object) => ({
  id: 'r',
  choices: [{ index: 0, delta: { tool_calls: [{ index: 0, ...part }] } }],
});

test.each([
  [
    'a streamed chat',
    toStream(
      chunk({ id: 'c1', function: { name: 'f', arguments: '{"a"' } }),
      chunk({ function: { arguments: ': 1}' } }),
    ),
  ],
  ['a response', JSON.stringify({ id: 'r', output: [{ type: 'reasoning' }, call] })],
  [
    'a streamed response',
    toStream(
      { response: { id: 'r', output: [] } },
      { delta: '{"a": 1}' },
      { item: call },
      { response: { id: 'r', output: [call] } },
    ),
  ],
  ['a message', JSON.stringify({ id: 'r', content: [{ type: 'text', text: 'Wait.' }, use] })],
  [
    'a streamed message',
    toStream(
      { message: { id: 'r', content: [] } },
      { index: 0, content_block: { ...use, input: {} } },
      { index: 0, delta: { partial_json: '{"a": 1}' } },
    ),
  ],
])('the tool call in %s is read, also with the added field', (_, body) => {
  const added = String(addField(Buffer.from(body), { model: 'é' }));
  expect(added.replace('"ampmesh":{"model":"é"},', '')).toBe(body);
  expect(readCompletion(added)).toMatchObject({
    id: 'r',
    mark: 'c1',
    answer: '{"name":"f","arguments":{"a":1}}',
  });
});

test('a conversation is recognised by its first tool call in every API', () => {
  const turns = [
    { role: 'assistant', tool_calls: [{ id: 'c1' }] },
    call,
    { role: 'assistant', content: [use] },
  ];
  expect(turns.map((turn) => findFirstMark([{ role: 'user' }, turn]))).toEqual(['c1', 'c1', 'c1']);
});
