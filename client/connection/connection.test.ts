import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { Did } from '../../protocol/brand.ts';
import { listFeatures } from '../../protocol/connections/features.ts';
import { openConnection } from './connection.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllGlobals();
});

/** A connection to a node that lets agents in after so long; `undefined` for a host that never answers. */
function connectTo(welcomeAfterMs: number | undefined, host = '127.0.0.1', reachMs?: number) {
  const url = `ws://${host}:1/amp/mesh`;
  class LateSocket extends EventTarget {
    static readonly OPEN = 1;
    readonly url = url;
    readonly #timer: ReturnType<typeof setTimeout> | undefined;
    constructor() {
      super();
      if (welcomeAfterMs === undefined) return;
      const data = JSON.stringify({ type: 'welcome', did: 'did:key:a', seq: 1, features: listFeatures() });
      this.#timer = setTimeout(
        () => this.dispatchEvent(new MessageEvent('message', { data })),
        welcomeAfterMs,
      );
    }
    close(): void {
      clearTimeout(this.#timer);
      queueMicrotask(() => this.dispatchEvent(new CloseEvent('close', { reason: '' })));
    }
  }
  vi.stubGlobal('WebSocket', LateSocket);
  const connection = openConnection({
    instance: 'test',
    nodes: [{ url, token: '' }],
    name: 'late',
    key: { did: 'did:key:a' as Did, sign: async () => new Uint8Array(), export: async () => '' },
    secrets: { of: () => undefined, keep: () => undefined, release: () => undefined },
    capabilities: () => [],
    threshold: undefined,
    reconnectMs: 15_000,
    reachMs,
    onMessage: () => undefined,
    onWelcome: () => undefined,
    onDown: () => undefined,
    onLost: () => undefined,
  });
  return connection;
}

test('the client waits for a node that takes 12 s to accept it', async () => {
  const connection = connectTo(12_000);
  await vi.advanceTimersByTimeAsync(40_000);
  expect(connection.isUp).toBe(true);
  connection.close();
});

test('the client gives up on a host that never answers', async () => {
  const { ready } = connectTo(undefined);
  const refused = expect(ready).rejects.toMatchObject({ code: 'AMP-1503' });
  await vi.advanceTimersByTimeAsync(60_000);
  await refused;
});

test('a short time to find a node does not cut off a busy node on this machine', async () => {
  const connection = connectTo(18_000, '127.0.0.1', 3_000);
  await vi.advanceTimersByTimeAsync(40_000);
  expect(connection.isUp).toBe(true);
  connection.close();
});

test('a silent remote host gets only the short time, because it may be switched off', async () => {
  const refused = expect(connectTo(undefined, 'remote.test', 3_000).ready).rejects.toMatchObject({
    code: 'AMP-1503',
  });
  await vi.advanceTimersByTimeAsync(16_000);
  await refused;
});
