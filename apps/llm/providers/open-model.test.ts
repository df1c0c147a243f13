/** Calls to a model server, good and broken. */

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import {
  type Manner,
  type ModelServer,
  startModelServer,
  verboseLength,
} from '../../../test/harness/model-server.ts';
import { findTrouble, openModel } from './open-model.ts';

let server: ModelServer;
beforeAll(async () => {
  server = await startModelServer({ slowMs: 600, retryAfterSeconds: 7 });
});
afterAll(() => server.stop());

async function ask(
  name: Manner | 'unheard-of',
  told: { silence?: number; key?: string; signal?: AbortSignal } = {},
) {
  const choice = { url: server.url, name, window: 8_192, silence: told.silence ?? 5 };
  const model = await openModel(choice, told.key);
  const signal = told.signal ?? new AbortController().signal;
  return model({ system: 'You are a test.', prompt: '``` the request\nSay tea.\n```', signal });
}

test('a complete answer reports its token usage', async () => {
  const { text, tokenCount } = await ask('plausible');
  expect(text).toBe('The request: Say tea.');
  const [call] = server.callsOf('plausible');
  expect(tokenCount).toBe(call!.promptTokens + call!.answerTokens);
});

test('300,000 characters arrive whole', async () => {
  const { text } = await ask('verbose');
  expect(text).toHaveLength(verboseLength);
  expect(text).toMatch(/This is the last line\.$/);
});

test('the model’s reasoning is removed from the answer', async () => {
  expect((await ask('thinking')).text.trim()).toBe('The request: Say tea.');
});

test('a model that streams a long JSON key slowly does not time out', async () => {
  const text = `{"${'k'.repeat(40)}":1}`;
  await using slow = createServer(async (_, response) => {
    const chunk = (choice: object) => `data: ${JSON.stringify({ choices: [choice] })}\n\n`;
    for (const content of text) response.write(await sleep(50, chunk({ delta: { content } })));
    response.end(chunk({ delta: {}, finish_reason: 'stop' }));
  });
  await once(slow.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(slow.address() as AddressInfo).port}`;
  const model = await openModel({ url, name: 'q', window: 8_192, silence: 1.5 }, undefined);
  const { signal } = new AbortController();
  expect(await model({ system: '', prompt: 'x', schema: { type: 'object' }, signal })).toMatchObject({
    text,
  });
});

test('a server may read a long prompt for longer than the idle timeout and the timeouts of fetch', async () => {
  await using slow = createServer(async (_, response) => {
    const chunk = (choice: object) => `data: ${JSON.stringify({ choices: [choice] })}\n\n`;
    response.write(await sleep(1_600, chunk({ delta: { role: 'assistant' } })));
    response.end(await sleep(1_600, chunk({ delta: { content: 'Read.' }, finish_reason: 'stop' })));
  });
  await once(slow.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(slow.address() as AddressInfo).port}`;
  // The first fetch creates the global dispatcher, whose 300 s are shortened here.
  await fetch(`${server.url}/models`);
  const key = Symbol.for('undici.globalDispatcher.2');
  const usual = Reflect.get(globalThis, key);
  const dispatch = (options: object, handler: object) =>
    usual.dispatch({ headersTimeout: 1, bodyTimeout: 1, ...options }, handler);
  Reflect.set(globalThis, key, { dispatch });
  onTestFinished(() => void Reflect.set(globalThis, key, usual));
  await expect(fetch(url)).rejects.toMatchObject({ cause: { code: 'UND_ERR_HEADERS_TIMEOUT' } });
  const model = await openModel({ url, name: 'q', silence: 1 }, undefined);
  const request = { system: '', prompt: 'word '.repeat(20_000), signal: new AbortController().signal };
  expect(await model(request)).toMatchObject({ text: 'Read.' });
});

describe('a failure says what to do', () => {
  test.each([
    ['failing', /answered 500: the model ran out of memory/, {}],
    ['busy', /answered 429/, { retryAfterMs: 7_000 }],
    ['unheard-of', /answered 404: model "unheard-of" not found/, { isFinal: true }],
  ] as const)('%s', async (name, message, facts) => {
    await expect(ask(name)).rejects.toMatchObject({
      code: 'AMP-1507',
      message: expect.stringMatching(message),
      facts,
    });
  });

  test('a silent model times out, and a slow one does not', async () => {
    await expect(ask('hanging', { silence: 0.3 })).rejects.toThrow('sent nothing for 0.3 s');
    await expect.poll(() => server.callsOf('hanging')[0]?.isAbandoned).toBe(true);
    await expect(ask('slow', { silence: 0.5 })).resolves.toMatchObject({ text: 'The request: Say tea.' });
  });

  test('no server at all', async () => {
    const model = await openModel({ url: server.deadUrl, name: 'q', window: 8_192, silence: 5 }, undefined);
    const request = { system: '', prompt: 'x', signal: new AbortController().signal };
    await expect(model(request)).rejects.toThrow(`${server.deadUrl} cannot be reached`);
  });

  test('a URL without /v1, or with an extra path', async () => {
    const base = server.url.replace('/v1', '');
    for (const url of [base, `${base}/`, `${server.url}/chat/completions`]) {
      const model = await openModel({ url, name: 'plausible', window: 8_192, silence: 5 }, undefined);
      const request = { system: '', prompt: 'x', signal: new AbortController().signal };
      await expect(model(request)).rejects.toThrow(`Is it ${server.url}?`);
    }
  });

  test('a missing or misplaced server is reported before the first call', async () => {
    expect(await findTrouble({ url: server.url })).toBeUndefined();
    expect(await findTrouble({ url: server.url.replace('/v1', '') })).toContain(`Is it ${server.url}?`);
    expect(await findTrouble({ url: server.deadUrl })).toContain('no model server answers');
  });

  test('an aborted call rejects with the caller’s reason', async () => {
    const signal = AbortSignal.abort(new Error('the job is over'));
    await expect(ask('slow', { signal })).rejects.toThrow('the job is over');
  });
});

test('the API key is sent to the server and appears in no error message', async () => {
  await expect(ask('failing', { key: 'memory' })).rejects.toThrow('the model ran out of ***');
  expect(server.callsOf('failing').at(-1)!.authorization).toBe('Bearer memory');
});
