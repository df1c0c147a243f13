import { expect, test } from 'vitest';
import { answerOf, apiOf, createReplyReader } from '../../protocol/models/apis/index.ts';
import { addField } from './auto/add-field.ts';
import { readAll } from './wire.ts';

const toStream = (...events: object[]) =>
  events.map((event) => `event: x\ndata: ${JSON.stringify(event)}\n\n`).join('');
const call = { type: 'function_call', call_id: 'c1', name: 'f', arguments: '{"a": 1}' };
const use = { type: 'tool_use', id: 'c1', name: 'f', input: { a: 1 } };
const chunk = (part: object) => ({
  id: 'r',
  choices: [{ index: 0, delta: { tool_calls: [{ index: 0, ...part }] } }],
});

test.each([
  [
    'a streamed chat',
    '/chat/completions',
    toStream(
      chunk({ id: 'c1', function: { name: 'f', arguments: '{"a"' } }),
      chunk({ function: { arguments: ': 1}' } }),
    ),
  ],
  ['a response', '/responses', JSON.stringify({ id: 'r', output: [{ type: 'reasoning' }, call] })],
  [
    'a streamed response',
    '/responses',
    toStream(
      { response: { id: 'r', output: [] } },
      { delta: '{"a": 1}' },
      { item: call },
      { response: { id: 'r', output: [call] } },
    ),
  ],
  [
    'a response with a custom tool',
    '/responses',
    JSON.stringify({
      id: 'r',
      output: [{ type: 'custom_tool_call', call_id: 'c1', name: 'f', input: '{"a": 1}' }],
    }),
  ],
  ['a message', '/messages', JSON.stringify({ id: 'r', content: [{ type: 'text', text: 'Wait.' }, use] })],
  [
    'a streamed message',
    '/messages',
    toStream(
      { message: { id: 'r', content: [] } },
      { index: 0, content_block: { ...use, input: {} } },
      { index: 0, delta: { partial_json: '{"a": 1}' } },
    ),
  ],
])('the tool call in %s is read, also with the added field', async (_, route, body) => {
  const added = String(await readAll(addField([Buffer.from(body)], { model: 'é' }), Infinity));
  expect(added.replace('"ampmesh":{"model":"é"},', '')).toBe(body);

  const completion = createReplyReader(apiOf(route)).readWhole(added);
  expect([completion.id, [...completion.calls.values()][0]!.id, answerOf(completion)]).toEqual([
    'r',
    'c1',
    '{"name":"f","arguments":{"a":1}}',
  ]);
});

test.each([
  [
    'DeepSeek’s cache',
    '/chat/completions',
    { prompt_tokens: 9, prompt_cache_hit_tokens: 7 },
    { input: 9, cacheRead: 7 },
  ],
  [
    'Gemini’s reasoning',
    '/chat/completions',
    { prompt_tokens: 9, completion_tokens: 1, total_tokens: 15 },
    { output: 6, reasoning: 5 },
  ],
  [
    'a compaction',
    '/messages',
    {
      input_tokens: 9,
      iterations: [
        { type: 'message', input_tokens: 9 },
        { type: 'compaction', input_tokens: 90 },
      ],
    },
    { input: 99 },
  ],
])('the usage includes %s', (_, route, usage, counts) => {
  expect(createReplyReader(apiOf(route)).readWhole(JSON.stringify({ usage })).usage).toMatchObject(counts);
});

test('an event may arrive in single characters, with CRLF and several lines of data', () => {
  const reader = createReplyReader(apiOf('/chat/completions'));
  for (const char of 'data: {"choices":\r\ndata: [{"delta":{"content":"Tea"}}]}\r\n\r\ndata: [DONE]\r\n\r\n') {
    reader.read(char);
  }
  expect(reader.completion).toMatchObject({ text: 'Tea', isEnded: true });
});

test('a stream has the same events wherever it is cut', () => {
  const texts = [': ping\n\n', '\ndata: {"id":"a"}\r\n\r\n', 'data: {"id":\ndata: "b"}\n\n'];
  const stream = texts.join('');

  for (let first = 0; first <= stream.length; first++) {
    for (let second = first; second <= stream.length; second++) {
      const pieces = [stream.slice(0, first), stream.slice(first, second), stream.slice(second)];
      const events = pieces.flatMap(createReplyReader(apiOf('/chat/completions')).read);
      expect(events.map(({ text, data }) => [text, data.id])).toEqual([
        [texts[0], undefined],
        [texts[1], 'a'],
        [texts[2], 'b'],
      ]);
    }
  }
});
