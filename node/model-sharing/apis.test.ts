import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { answerOf, createReplyReader } from '../../protocol/models/apis/index.ts';
import { createConversations } from './conversations.ts';
import { readRequest } from './inference-request.ts';

const words = (text: string) => fc.constantFrom(...text.split(' '));
const names = words(
  'type role content text source data output item delta message response choices tool_calls usage error input_tokens id',
);
const types = words(
  'user assistant message image document image_url tool_use reasoning error response.output_item.done',
);
const { record } = fc.letrec<{ record: Record<string, unknown>; value: unknown }>((tie) => ({
  record: fc.dictionary(names, tie('value'), { maxKeys: 8 }),
  value: fc.oneof(
    { maxDepth: 3 },
    types,
    fc.constantFrom(null, -1, 7, true),
    tie('record'),
    fc.array(tie('value'), { maxLength: 2 }),
  ),
}));

test.each(['/chat/completions', '/responses', '/messages'] as const)(
  'no malformed request or reply of %s throws, or counts less than nothing',
  async (route) => {
    const property = fc.property(record, (value) => {
      const fields = { ...value, messages: [value, null], input: [value, null] };
      const request = readRequest(route, Buffer.from(JSON.stringify(fields)), fields);
      const completion = createReplyReader(request.api).readWhole(JSON.stringify(value));
      const counts = [
        request.demand.input,
        answerOf(completion).length,
        ...Object.values(completion.usage ?? {}),
      ];
      return counts.every((count) => count >= 0);
    });
    await fc.assert(property, { seed: 1, numRuns: 300 });
  },
);

/** The texts are the user's and the model's in turn. */
function toChat(...texts: string[]) {
  const messages = texts.map((content, at) => ({ role: at % 2 === 0 ? 'user' : 'assistant', content }));
  return readRequest('/chat/completions', Buffer.alloc(0), { messages });
}

test.each([
  ['the next turn', ['A', 'yes', 'B', 'yes', 'C'], 'wise'],
  ['a history without its first turn', ['B', 'yes', 'C'], 'wise'],
  ['a history with an edited reply', ['A', 'yes', 'B', 'Yes.', 'C'], 'wise'],
  ['another question after the same example', ['A', 'yes', 'D'], undefined],
])('%s (%j) belongs to the conversation of %s', (_, texts, model) => {
  const conversations = createConversations<string>();
  const request = toChat('A', 'yes', 'B');
  const completion = createReplyReader(request.api).readWhole('{"choices":[{"message":{"content":"yes"}}]}');
  conversations.remember('ann', request, completion, 'wise');
  expect(['ann', 'bo'].map((caller) => conversations.find(caller, toChat(...texts)))).toEqual([
    model,
    undefined,
  ]);
});

test('a task keeps the form under which release 0.6.0 stored its ratings', () => {
  const fields = { messages: [{ content: 'Sort.', role: 'system' }], tools: [], response_format: {} };
  const { task } = readRequest('/chat/completions', Buffer.alloc(0), fields);
  expect(JSON.stringify(task)).toBe('[{"content":"Sort.","role":"system"},[],{}]');
});
