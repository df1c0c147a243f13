/** A program has its tools and nothing else. The file and the server that it tries are the test's own. */
import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { runInSandbox, sandboxLimits } from './sandbox.ts';

const run = (code: string, limits = {}) =>
  runInSandbox(
    {
      code,
      tools: ['echo'],
      call: async (_, data) => ({ text: '', data }),
      signal: new AbortController().signal,
    },
    { ...sandboxLimits, timeMs: 50_000, ...limits },
  );

test('a program can call its tools, and only its return value is visible', async () => {
  const code =
    'console.log("noise"); return (await Promise.all(["東", 2].map((n) => tools.echo({ n })))).map((one) => one.n)';
  expect(await run(code)).toBe('["東",2]');
});

test('a program has no file or network access', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-sandbox-'));
  const reached = vi.fn();
  const server = createServer((_, response) => response.end())
    .on('connection', reached)
    .listen(0, '127.0.0.1');
  onTestFinished(() => {
    server.close();
    rmSync(folder, { recursive: true });
  });
  await once(server, 'listening');
  const file = JSON.stringify(join(folder, 'made'));
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const tries = [
    `require('fs').writeFileSync(${file}, 'x')`,
    `(await import('node:fs')).writeFileSync(${file}, 'x')`,
    `(await import('std')).open(${file}, 'w')`,
    `process.getBuiltinModule('fs').writeFileSync(${file}, 'x')`,
    `fetch('http://${address}')`,
    `new WebSocket('ws://${address}')`,
  ];
  const ends = await run(
    `return Promise.all([${tries.map((source) => `async () => ${source}`)}].map((one) => one().catch((error) => error.name)))`,
  );
  expect(JSON.parse(ends)).toEqual(tries.map(() => 'ReferenceError'));
  expect([readdirSync(folder), reached.mock.calls]).toEqual([[], []]);
});

test.each([
  ['an endless loop', 'for (;;) try { for (;;); } catch {}', { timeMs: 200 }, 'stopped after 0.2 s'],
  ['endless calls', 'for (;;) await tools.echo()', { callCount: 20 }, 'after 20 tool calls'],
  ['endless recursion', 'const f = () => 1 + f(); f()', {}, 'stack overflow'],
  ['endless waiting', 'await new Promise(() => {})', {}, 'never settles'],
  ['a gigabyte at once', 'return new Uint8Array(2 ** 30).length', {}, 'out of memory'],
  [
    'a gigabyte in pieces',
    'return Array.from({ length: 1024 }, () => new Uint8Array(2 ** 20)).length',
    {},
    'out of memory',
  ],
])('%s is ended', async (_name, code, limits, why) => {
  await expect(run(code, limits)).rejects.toThrow(why);
});
