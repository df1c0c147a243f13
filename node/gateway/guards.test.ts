import { expect, test } from 'vitest';
import { agentAccess } from '../permissions/index.ts';
import { createGuard, hashToken } from './guards.ts';

const strong = 'x'.repeat(43);

function open() {
  let nowMs = 0;
  const good = new Set([strong, 'weak'].map(hashToken));
  const guard = createGuard({
    hosts: [],
    origins: [],
    nowMs: () => nowMs,
    accessOf: (hash) => (good.has(hash) ? agentAccess : undefined),
  });
  return {
    guard,
    pass: (ms: number) => {
      nowMs += ms;
    },
  };
}

test('a program with a wrong token does not lock out others on its machine', () => {
  const { guard } = open();
  for (let attempt = 0; attempt < 100; attempt += 1) {
    expect(guard.accessOf(`wrong ${attempt}`, '127.0.0.1')).toBeUndefined();
  }
  expect(guard.accessOf(`${strong}\n`, '127.0.0.1')).toBe(agentAccess);
});

test('a short token allows only ten attempts a minute', () => {
  const { guard, pass } = open();
  for (let attempt = 0; attempt < 10; attempt += 1) guard.accessOf(`wrong ${attempt}`, '::1');
  expect(guard.accessOf('weak', '::1')).toBeUndefined();
  expect(guard.accessOf('weak', '127.0.0.1')).toBe(agentAccess);
  pass(60_000);
  expect(guard.accessOf('weak', '::1')).toBe(agentAccess);
});
