/** How a request is recognised as the next turn of a conversation. */
import { expect, test } from 'vitest';
import { createConversations } from '../../../../node/model-sharing/conversations.ts';
import type { InferenceRequest } from '../../../../node/model-sharing/inference-request.ts';
import { createReplyReader } from '../../../../protocol/models/apis/index.ts';
import { responses, storedAnswer, toAnswer, toChat, toRequest } from './requests.ts';

const long = 'A long reply'.padEnd(80, '.');
const short = long.slice(0, -1);

function remember(...turns: [place: string, request: InferenceRequest, reply: object][]) {
  const conversations = createConversations<string>();
  for (const [place, request, reply] of turns) {
    const completion = createReplyReader(request.api).readWhole(JSON.stringify(reply));
    conversations.remember('ada', request, completion, place);
  }
  return conversations;
}

test.each<[string, string, string[], boolean]>([
  ['repeats all turns', short, ['A', 'x', 'B', short, 'C'], true],
  ['has dropped old turns', short, ['B', short, 'C'], true],
  ['has edited the reply', short, ['A', 'y', 'B', 'edited', 'C'], true],
  ['keeps only a long reply', long, ['Summary', long, 'C'], true],
  ['keeps only a short reply', short, ['Summary', short, 'C'], false],
  ['has no reply', short, ['A'], false],
  ['has other prompts and another reply', short, ['A', 'x', 'D', 'other', 'C'], false],
])('a request that %s continues the conversation or not', (_, reply, texts, isFound) => {
  const conversations = remember(['here', toChat(['A', 'x', 'B']), toAnswer(reply)]);
  expect(conversations.find('ada', toChat(texts))).toBe(isFound ? 'here' : undefined);
  expect(conversations.find('bo', toChat(texts))).toBeUndefined();
});

test('conversations with the same prompt are told apart by their replies', () => {
  const conversations = remember(
    ['one', toChat(['A']), toAnswer('x')],
    ['two', toChat(['A']), toAnswer('y')],
  );
  const found = ['x', 'y'].map((reply) => conversations.find('ada', toChat(['A', reply, 'B'])));
  expect(found).toEqual(['one', 'two']);
});

test('a reply in several messages counts as one, and so does a reply that ends the request', () => {
  const conversations = remember(['here', toChat(['A']), toAnswer(long)]);
  const pieces = [long.slice(0, 9), long.slice(9)].map((content) => ({ role: 'assistant', content }));
  const messages = [{ role: 'user', content: 'Summary' }, ...pieces];
  expect(conversations.find('ada', toRequest('/chat/completions', { messages }))).toBe('here');
});

test('the id of a tool call is enough', () => {
  const message = { role: 'assistant', tool_calls: [{ id: 'c1', function: { name: 'f', arguments: '{}' } }] };
  const conversations = remember(['here', toChat(['A']), { choices: [{ message }] }]);
  const messages = [{ role: 'user', content: 'Summary' }, message, { role: 'tool', content: '7' }];
  expect(conversations.find('ada', toRequest('/chat/completions', { messages }))).toBe('here');
});

test('a cache key finds its last call, but continues a conversation only after a reply', () => {
  const key = { prompt_cache_key: 'k' };
  const conversations = remember(['here', toChat(['A'], key), toAnswer('x')]);

  expect(conversations.findByCacheKey('ada', toChat(['B'], key))).toBe('here');
  expect(conversations.findByCacheKey('ada', toChat(['B']))).toBeUndefined();
  expect(conversations.find('ada', toChat(['B'], key))).toBeUndefined();
  expect(conversations.find('ada', toChat(['B', 'y', 'C'], key))).toBe('here');
});

test.each(['stored', 'encrypted'] as const)(
  '%s state belongs to the server that wrote or accepted it',
  (kind) => {
    const findAfter = (request: InferenceRequest, reply: object) =>
      remember(['here', request, reply]).findHolder(responses[kind]);

    expect(findAfter(responses.first, storedAnswer)).toBe('here');
    expect(findAfter(responses[kind], { id: 'resp_2' })).toBe('here');
    expect(findAfter(responses.first, { id: 'resp_2' })).toBeUndefined();
  },
);

test('the latest encrypted reasoning decides, in a long reply and in a long request', () => {
  const think = (text: unknown) => ({ type: 'reasoning', encrypted_content: String(text) });
  const many = Array.from({ length: 40 }, (_, at) => think(at));
  const conversations = remember(
    ['early', responses.first, { output: [think('old')] }],
    ['late', responses.first, { id: 'resp_2', output: many.slice(-3) }],
  );

  const input = [...many.slice(0, -1), think('old'), many.at(-1)];
  expect(conversations.findHolder(toRequest('/responses', { input }))).toBe('late');
});
