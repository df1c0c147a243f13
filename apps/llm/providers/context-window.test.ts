/** A server that cuts long prompts without an error, as Ollama does (https://github.com/ollama/ollama/issues/17427). */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { createModelCalls } from '../agent/calling/model-calls.ts';
import { openModel } from './open-model.ts';

async function openCuttingServer({
  statesWindow = true,
  charsPerToken = 4,
  window = 4_096,
  given = { window: 8_192 } as object,
}) {
  const requests: { tokens: number; isCut: boolean }[] = [];
  const server = createServer(async (request, response) => {
    if (request.url === '/api/ps' && statesWindow) {
      return void response.end(JSON.stringify({ models: [{ name: 'q:latest', context_length: window }] }));
    }
    if (request.method !== 'POST') return void response.writeHead(404).end();
    const { messages } = (await json(request)) as { messages: { content: string }[] };
    const text = messages.map(({ content }) => content).join('');
    const tokens = Math.ceil(text.length / charsPerToken);
    const isCut = tokens > window;
    requests.push({ tokens, isCut });
    const read = isCut ? window / 2 + 2 : tokens;
    const content = !isCut && text.includes('capital of Italy') ? 'Rome' : 'filler';
    const usage = { prompt_tokens: read, completion_tokens: 1, total_tokens: read + 1 };
    response.end(
      `data: ${JSON.stringify({ choices: [{ delta: { content }, finish_reason: 'stop' }], usage })}\n\n`,
    );
  }).listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1`;
  const choice = { url, name: 'q', ...given, silence: 50 };
  const calls = createModelCalls({
    models: [{ ...choice, call: await openModel(choice, undefined) }],
    admit: async () => ({ spare: { tokens: Infinity, cost: Infinity }, settle: () => undefined }),
    usage: { load: () => undefined },
    audit: async () => undefined,
    callsAtOnce: 1,
    onProblem: () => undefined,
  } as never);
  const ask = (notes: string, system = '') =>
    calls.call(
      {
        system,
        blocks: ['What is the capital of Italy?', { label: 'notes', text: notes }],
        complexity: 1,
        priority: 'normal',
      },
      { signal: new AbortController().signal } as never,
    );
  return { requests, ask, model: await openModel(choice, undefined) };
}

const longNotes = 'filler text\n'.repeat(1_800);

test('without a configured window, a prompt may fill the larger one that the server states', async () => {
  const { ask, requests } = await openCuttingServer({ window: 32_768, given: {} });
  await ask(longNotes.repeat(3));
  expect(requests[0]!.tokens).toBeGreaterThan(16_000);
});

test('a prompt is fitted to the window that the server states', async () => {
  const { ask, requests } = await openCuttingServer({});
  expect(await ask(longNotes)).toMatchObject({ text: 'Rome' });
  expect(requests).toMatchObject([{ isCut: false }]);
});

test.each([
  ['states no window', { statesWindow: false }],
  ['counts more tokens than estimated', { charsPerToken: 2 }],
])('a cut prompt is detected and sent again shorter when the server %s', async (_, behaviour) => {
  const { ask } = await openCuttingServer(behaviour);
  expect(await ask(longNotes)).toMatchObject({ text: 'Rome', isShortened: true });
});

test('instructions that cannot fit fail with the cause', async () => {
  const { ask } = await openCuttingServer({ statesWindow: false });
  await expect(ask('short', longNotes)).rejects.toMatchObject({ code: 'AMP-2101' });
});

test('a whole prompt whose length looks like a cut one is accepted', async () => {
  const { model } = await openCuttingServer({});
  const prompt = 'What is the capital of Italy?'.padEnd(4 * 2_050, '.');
  expect(await model({ system: '', prompt, signal: new AbortController().signal })).toMatchObject({
    text: 'Rome',
  });
});
