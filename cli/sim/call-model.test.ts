/** Tests what the simulator says about a server that hangs or does not stream. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { createModelCaller } from './call-model.ts';

test('a server that keeps calls waiting is named once, and its failure gets advice for a scenario', async () => {
  const noted = Promise.withResolvers<void>();
  const stderr = vi.spyOn(process.stderr, 'write').mockImplementation(() => {
    noted.resolve();
    return true;
  });
  onTestFinished(() => stderr.mockRestore());
  // It answers only after the note, and without a stream.
  const server = createServer((_, response) => {
    const choices = [{ message: { role: 'assistant', content: 'Hi' }, finish_reason: 'stop' }];
    response.setHeader('content-type', 'application/json');
    void noted.promise.then(() => response.end(JSON.stringify({ choices })));
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close().closeAllConnections());
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1`;
  const call = createModelCaller('town.yaml', 1);
  const ask = (prompt: string) => call({ url, name: 'm' }, { model: 'm', prompt }).catch(String);
  for (const failure of await Promise.all(['a', 'b'].map(ask))) {
    expect(failure).toMatch(/AMP-1507 (?!.*agent file).*must stream.*`languageModels`/);
  }
  expect(stderr.mock.calls.filter(([text]) => String(text).includes(url))).toHaveLength(1);
});
