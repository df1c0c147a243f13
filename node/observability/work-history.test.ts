import { expect, test } from 'vitest';
import type { Store, Write } from '../../protocol/ports.ts';
import { restrictedTag } from '../../protocol/privacy/index.ts';
import type { MeshPeer } from '../runtime/mesh-peer.ts';
import type { ServedCall } from '../runtime/messaging/index.ts';
import { openWorkHistory } from './work-history.ts';

const hourMs = 3_600_000;
const failure = { end: 'failed', error: { name: 'RangeError', message: 'Ida earns 91000' } };

function openWorld({ isPersonal = false, tags = [] as string[] } = {}) {
  const clock = { nowMs: 0 };
  const rows = new Map<string, unknown>();
  const store = {
    scan: () => Array.from(rows, ([key, value]) => ({ key, value })),
    commit(writes: readonly Write[]) {
      for (const { key, value } of writes) value === null ? rows.delete(key) : rows.set(key, value);
    },
  };
  const peer = {
    nowMs: () => clock.nowMs,
    nameOfAgent: (did: string) => did,
    tokens: { people: { ownerOfPersonal: () => (isPersonal ? 'dana' : undefined) } },
    capabilities: { index: { records: () => [{ body: { agent: 'clerk', tags } }] } },
  };
  const open = () => openWorkHistory(peer as unknown as MeshPeer, store as unknown as Store);
  const history = open();
  const serve = (facts: object = {}) =>
    history.seeServed({
      worker: 'clerk',
      caller: 'ada',
      skill: 'pay',
      atMs: 0,
      end: 'ok',
      ...facts,
    } as ServedCall);
  return { clock, rows, history, open, serve };
}

test.each([
  ['x', 0, true],
  ['x.', 0, false],
  ['xxx..', 0, true],
  ['xxx...', 0, false],
  ['xx......x.', 0, true],
  ['xx.......x.', 0, false],
  ['xxx', 23, true],
  ['xxx', 25, false],
])('after the outcomes %s and %i hours, a skill is failing: %s', (outcomes, hours, isFailing) => {
  const { clock, history, serve } = openWorld();
  for (const outcome of outcomes) serve(outcome === 'x' ? failure : {});
  clock.nowMs = hours * hourMs;
  expect(history.report(undefined, false).length > 0).toBe(isFailing);
});

test.each([
  ['a busy worker', { end: 'overloaded' }],
  ['a refused input', { end: 'invalid' }],
  ['a spent budget', { end: 'failed', error: { origin: 'budget' } }],
  ['a denial', { end: 'failed', error: { name: 'Denied' } }],
  ['a bid', { part: { skill: 'pay' } }],
  ['a call of the mesh itself', { skill: 'amp:search' }],
])('%s is no work of the agent', (_, facts) => {
  const { history, serve } = openWorld();
  serve(facts);
  expect(history.report(['clerk'], false)).toEqual([]);
});

test('the latest failures stay after many successes, within a limit', () => {
  const { history, serve } = openWorld();
  for (let count = 0; count < 140; count += 1) serve(count < 40 ? failure : {});
  const { done, failed, entries } = history.report(['clerk'], false)[0]!;
  expect([done, failed]).toEqual([100, 40]);
  expect(entries.map(({ error }) => (error ? 'x' : '.')).join('')).toBe('xxxxx'.padEnd(25, '.'));
});

test.each([
  ['a trusted machine', {}, true],
  ['a personal machine', { isPersonal: true }, false],
  ['an agent with an audience', { tags: [restrictedTag] }, false],
])('the text of an error on %s reaches other machines: %j %s', (_, init, isSent) => {
  const { history, serve } = openWorld(init);
  serve(failure);
  for (const names of [undefined, ['clerk']]) {
    expect(JSON.stringify(history.report(names, true)).includes('91000')).toBe(isSent);
    expect(JSON.stringify(history.report(names, false))).toContain('91000');
  }
});

test('a restart keeps the failure without its text, for seven days', () => {
  const { clock, rows, history, open, serve } = openWorld();
  serve(failure);
  history.flush(true);
  expect(JSON.stringify([...rows])).not.toContain('91000');
  expect(open().report(undefined, false)).toMatchObject([
    { failed: 1, entries: [{ errorName: 'RangeError' }] },
  ]);

  clock.nowMs = 8 * 24 * hourMs;
  history.flush();
  expect(rows.size).toBe(0);
});
