/** The spans of a framework's model calls, and their replay. `python/tests/test_chat_spans.py` does the same. */
import { expect, test } from 'vitest';
import { defineAgent, defineSkill, type Self } from '../../../index.ts';
import { readTrace, type TestMeshInit, testMesh } from '../../../testing/index.ts';
import { apis, askWithTool, script } from './ask-sdks.ts';
import { toOtlpLines, useSdk } from './recorded-spans.ts';

const spans = useSdk();
const chat = defineSkill({ name: 'chat', description: 'Runs a turn' });
const listChats = () =>
  spans.filter(({ name }) => name.startsWith('chat')).map(({ attributes }) => attributes);
const parse = (text: unknown) => JSON.parse(String(text));

const play = (init: TestMeshInit, handler: (self: Self) => Promise<string>) =>
  testMesh({ nodes: 1, ...init }, async (mesh) => {
    await mesh.start(defineAgent({ name: 'desk', skills: [chat.handle((_, self) => handler(self))] }));
    return mesh.user.call(chat, '', { showTexts: true });
  });

test.each(apis)(
  'a turn with a tool is shown and replayed in the $api API (streamed: $isStreamed)',
  async (api) => {
    const handler = (self: Self) => askWithTool(self, api, 'Rome?');
    expect(await play({ llm: script }, handler)).toBe('It is dry in Rome.');

    const [first, second] = listChats();
    const call = { type: 'tool_call', name: 'look', arguments: '{"city":"Rome"}' };
    expect(parse(first!['gen_ai.system_instructions'])).toEqual([{ type: 'text', content: 'Be brief.' }]);
    expect(parse(first!['gen_ai.output.messages'])).toMatchObject([
      { parts: [call], finish_reason: 'tool_call' },
    ]);
    expect(parse(second!['gen_ai.input.messages'])).toMatchObject([
      { parts: [{ content: 'Rome?' }] },
      { parts: [call] },
      { parts: [{ type: 'tool_call_response', response: 'dry in Rome' }] },
    ]);
    expect(await play({ replay: readTrace(toOtlpLines(spans)) }, handler)).toBe('It is dry in Rome.');
  },
);

const post = (self: Self, ...texts: string[]) => {
  const { baseURL, fetch } = self.modelClient();
  const body = JSON.stringify({ messages: texts.map((content) => ({ role: 'user', content })) });
  return fetch(`${baseURL}/chat/completions`, { method: 'POST', body }).then(
    async (response) => (await response.json()).choices[0].finish_reason,
  );
};
const long = '"word" '.repeat(14_000);

test.each([
  ['history', [long, 'Tea?'], { 'ampmesh.omitted_messages': 1 }],
  ['last message', [long], { 'ampmesh.truncated': 'gen_ai.input.messages' }],
])('a long %s stays JSON, and its cut-off reply is replayed', async (_, texts, marks) => {
  const handler = (self: Self) => post(self, ...texts);
  await play({ llm: () => ({ text: 'Half a', isCutOff: true }) }, handler);

  const [span] = listChats();
  const [{ parts }] = parse(span!['gen_ai.input.messages']);
  expect(span).toMatchObject(marks);
  expect(parts[0].content.slice(0, 1_000)).toBe(texts.at(-1)!.slice(0, 1_000));
  expect(await play({ replay: readTrace(toOtlpLines(spans)) }, handler)).toBe('length');
});
