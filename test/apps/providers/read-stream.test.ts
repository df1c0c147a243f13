/** The answer and the bill that a YAML agent reads from a provider's stream. */
import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import type { ModelRequest } from '../../../apps/llm/agent/index.ts';
import { watchContextWindow } from '../../../apps/llm/providers/context-window.ts';
import { readStream } from '../../../apps/llm/providers/read-stream.ts';

const request: ModelRequest = { system: '', prompt: 'Capital?', signal: new AbortController().signal };
const usage = {
  totalTokens: 100,
  outputTokens: 10,
  inputTokenDetails: { cacheReadTokens: 30, cacheWriteTokens: 20 },
};
const end = (finishReason: string, rawFinishReason?: string) => ({
  type: 'model-call-end',
  usage,
  finishReason,
  rawFinishReason,
});
const raw = (rawValue: object) => ({ type: 'raw', rawValue });
const read = (...parts: object[]) => readStream(Readable.from(parts), () => undefined, request, '');

test('another API’s reply is billed by the SDK’s counts, with both kinds of cached tokens', async () => {
  expect(await read(raw({ usage: { prompt_tokens: 1, completion_tokens: 1 } }), end('stop'))).toMatchObject({
    tokenCount: 100,
    writtenCount: 10,
    cachedCount: 30,
    details: { cacheRead: 30, cacheWrite: 20 },
  });
});

test('a chat completion is billed as the ledger reads it', async () => {
  const stated = { prompt_tokens: 50, completion_tokens: 5, total_tokens: 75, prompt_cache_hit_tokens: 40 };

  expect(await read(raw({ choices: [], usage: stated }), end('stop'))).toMatchObject({
    tokenCount: 75,
    writtenCount: 25,
    cachedCount: 40,
  });
});

test.each([
  ['length', 'length', true],
  ['tool-calls', 'tool_use', false],
  ['other', 'eos', false],
  ['other', 'eos_token', false],
  ['other', 'stop_sequence', false],
  ['other', 'end_turn', false],
])('the end %s (%s) gives an answer that is cut off: %s', async (reason, rawReason, isCutOff) => {
  expect(await read(end(reason, rawReason))).toMatchObject({ isCutOff });
});

test.each([
  [
    'content-filter',
    'SAFETY',
    { isFinal: true, isRefused: true, cause: { fault: 'input', isRefused: true } },
  ],
  ['stop', 'pause_turn', {}],
  ['other', undefined, {}],
])('the end %s (%s) is billed, and fails with %j', async (reason, rawReason, expected) => {
  const { facts } = await read(end(reason, rawReason)).catch((error) => error);
  expect(facts).toEqual({ ...expected, billed: expect.objectContaining({ tokenCount: 100 }) });
});

test('a refusal in pieces is quoted whole', async () => {
  const pieces = ['I cannot', ' help.'].map((refusal) => raw({ choices: [{ delta: { refusal } }] }));
  await expect(read(...pieces, end('stop'))).rejects.toThrow('I cannot help.');
});

test('a cut prompt is billed with the call that confirms it', async () => {
  const call = async () => ({ text: 'no', tokenCount: 4_097, writtenCount: 1 });
  const watched = watchContextWindow(call, { url: '', name: 'qwen', headers: {} }, async () => 4_096);

  await expect(watched(request)).rejects.toMatchObject({
    code: 'AMP-2101',
    facts: { billed: { tokenCount: 8_194 } },
  });
});
