/** Tests the light mode against the full mode, which is its oracle. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, expect, test } from 'vitest';
import { type PeersScenario, peersModel } from '../peers/index.ts';
import { createAddresses, findAddress, listOthers } from './addresses.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-light-'));
afterAll(() => rmSync(folder, { recursive: true }));

const network = { latency: { kind: 'uniform', minMs: 10, maxMs: 50 } } as const;
const base = { peers: 6, network, phases: { bootMs: 100, runMs: 8_000, settleMs: 0 } };
let fileCount = 0;

/** `on` is the body of a handler with the message `m`, the context `c` and the index `i`. All agents wake after 1 s. */
function run(mode: 'light' | 'full', on: string, more: Partial<PeersScenario> = {}) {
  const behaviour = join(folder, `${fileCount++}.ts`);
  const agent = `{ capability: ['bakes bread', 'repairs bicycles'][i % 2], start: ({ after }) => after(1000, 'go'), on(m, c) { ${on} } }`;
  writeFileSync(
    behaviour,
    `const space = '019b76da-a800-7000-8000-000000000001';\nexport default (i) => (${agent});`,
  );
  return peersModel.run({ ...base, mode, behaviour, ...more }, 1);
}

function expectSame(on: string, expected: object, more: Partial<PeersScenario> = {}): void {
  for (const mode of ['light', 'full'] as const) {
    expect(run(mode, on, more).metrics, mode).toMatchObject(expected);
  }
}

test('the naming game ends at the same time in both modes, and `until` stops both', () => {
  const behaviour = fileURLToPath(new URL('../../extras/sim/studies/naming-game.ts', import.meta.url));
  const phases = { bootMs: 500, runMs: 10_000_000, settleMs: 0 };
  const [light, full] = ['light', 'full'].map((mode) =>
    peersModel.run({ ...base, peers: 12, mode, behaviour, phases, until: 'consensusMs' }, 3),
  );
  expect(light!.censored).toBeUndefined();
  expect(light!.metrics.consensusMs).toBe(full!.metrics.consensusMs);
});

test('messages survive loss and a partition that heals, arrive once, and share no objects', () => {
  const on = `if (m.word) { const content = { list: [1] }; for (const to of c.neighbours()) c.send({ type: 'question', to, content }); content.list.push(2); }
    if (m.type === 'question') c.count('items', m.content.list.length);`;
  const faults = [{ kind: 'islands', count: 2, fromMs: 900, untilMs: 4_000 }];
  expect(run('light', on, { faults, phases: { ...base.phases, runMs: 3_000 } }).metrics.items).toBe(12);
  const phases = { ...base.phases, runMs: 90_000 };
  expectSame(on, { items: 30, handedShare: 1 }, { faults, phases, network: { ...network, lossShare: 0.1 } });
});

test('capabilities and broadcasts reach the agents that fit', () => {
  const on = `if (m.word && i === 0) { c.send({ type: 'broadcast', query: 'Who repairs bicycles?' }); c.send({ type: 'question', to: { capability: 'bakes bread', count: 2 }, content: 'x' }); }
    if (m.type === 'broadcast') c.send({ type: 'capability_match', parent: m.id, confidence: 1, offer: 'me' });
    if (m.type === 'capability_match' || m.type === 'question') c.count(m.type);`;
  expectSame(on, { capability_match: 3, question: 2 });
});

const traces = `if (m.word === 'go') { for (const amount of [1, 2]) c.send({ type: 'deposit', location: 'a/b', kind: 'k', amount, halfLifeMs: 5000 }); c.after(5000, 'look'); }
  if (m.word === 'look') c.send({ type: 'sense', request: 'r', location: 'a/', prefix: true });
  if (m.type === 'sensed') { c.measure('amount', Math.round(m.traces[0].amount * 10)); c.measure('authors', m.traces[0].authors.length); }`;

test('traces add up and decay, and stay on their side of a partition', () => {
  expectSame(traces, { amount: 90, authors: 6 });
  expectSame(traces, { amount: 45, authors: 3 }, { faults: [{ kind: 'islands', count: 2, fromMs: 900 }] });
  const healing = [{ kind: 'islands', count: 2, fromMs: 900, untilMs: 2_000 }];
  expect(run('light', traces, { faults: healing }).metrics).toMatchObject({ amount: 90, authors: 6 });
});

test.each([
  ['majority', 'i < 4', 'yes', true],
  ['unanimity', 'i < 4', 'undecided', true],
  ['majority', 'i < 3', 'no', true],
  ['majority', 'i < 3', 'undecided', false],
])('a vote by %s with %s for yes ends with %s', (rule, isFor, outcome, tieBreak) => {
  const on = `const vote = (choice) => c.send({ type: 'vote', decision: space, choice: [choice] });
    if (m.word === 'go' && i === 0) { for (const to of c.neighbours()) c.send({ type: 'invite', to, space, goal: 'vote' }); c.after(1000, 'ask'); c.after(1500, 'vote'); }
    if (m.type === 'invite') c.send({ type: 'accept', to: m.from, space, invitation: m.id });
    if (m.word === 'ask') c.send({ type: 'decide', decision: space, space, question: 'Go?', options: ['yes', 'no'], rule: '${rule}', tieBreak: ${tieBreak}, deadlineAt: c.nowMs() + 3000 });
    if (m.type === 'ballot' || m.word === 'vote') vote(${isFor} ? 'yes' : 'no');
    if (m.event?.kind === 'tie') vote('no');
    if (m.event?.kind === 'decided') c.count(m.event.outcome);`;
  expectSame(on, { [outcome]: 6 });
});

test('a crash cancels timers, and a restart calls `start` again', () => {
  const churn = {
    share: 1,
    session: { kind: 'constant', ms: 500 },
    absence: { kind: 'constant', ms: 60_000 },
  } as const;
  expectSame(
    "if (m.word) c.count('woken');",
    { woken: 6, crashes: 6 },
    { churn, phases: { bootMs: 100, runMs: 3_000, settleMs: 2_000 } },
  );
});

test('an invalid message is refused, and an unsupported one fails the run at the user’s line', () => {
  const invalid = run(
    'light',
    "if (m.word) c.send({ type: 'question', to: c.neighbours()[0], contnet: 'x' });",
  );
  expect(invalid.refused).toMatchObject({ count: 6 });
  expect(() => run('light', "c.send({ type: 'query', request: 'r', what: 'peers' });")).toThrow(
    /does not support `query`.*\d\.ts:2:/,
  );
});

test.each([
  ['a module variable', 'own'],
  ['a global', 'globalThis'],
  ['a built-in prototype', 'Array.prototype'],
  ['an iterator prototype', 'Object.getPrototypeOf([].values())'],
  ['a replaced global', 'performance'],
])('%s does not outlive a light run', (_, owner) => {
  const behaviour = join(folder, `${fileCount++}.ts`);
  const start = `start(c) { const o = ${owner}; o.starts = (o.starts ?? 0) + 1; c.count('starts', o.starts); }`;
  writeFileSync(behaviour, `const own = {};\nexport default () => ({ ${start}, on() {} });`);
  const count = () => peersModel.run({ ...base, mode: 'light', behaviour }, 1).metrics.starts;
  expect([count(), count()]).toEqual([21, 21]);
});

test('a run in a reused context still reports a real clock, even if the behaviour catches the error', () => {
  const behaviour = join(folder, `${fileCount++}.ts`);
  writeFileSync(
    behaviour,
    'export default (i) => ({ start() { try { if (i === 6) Date.now(); } catch {} }, on() {} });',
  );
  const runWith = (peers: number) => peersModel.run({ ...base, mode: 'light', behaviour, peers }, 1);
  expect(runWith(6).digest).toBe(runWith(6).digest);
  expect(() => runWith(7)).toThrow(/AMP-1905 Date\.now.*\d\.ts:1:/);
});

test('an agent senses all its own deposits at once, before they have spread', () => {
  const on = `if (m.word && i === 0) { for (const location of ['a/b', 'a/c', 'a/b']) c.send({ type: 'deposit', location, kind: 'k', amount: 1, halfLifeMs: 50000 });
    c.send({ type: 'sense', request: 'r', location: 'a/', prefix: true }); }
    if (m.type === 'sensed') for (const { location, amount } of m.traces) c.measure(location.at(-1), Math.round(amount));`;
  expectSame(on, { b: 2, c: 1 });
});

test('the lazy list of all other agents behaves like an array', () => {
  const dids = createAddresses(4_000);
  const expected = dids.toSpliced(7, 1);
  const list = () => listOthers(dids, dids.length, 7) as unknown as string[];
  expect([list().length, list()[6], list()[7], list()[3_999]]).toEqual([3_999, dids[6], dids[8], undefined]);
  expect([...list()]).toEqual(expected);
  expect(JSON.stringify(list())).toBe(JSON.stringify(expected));
  const changed = list();
  changed[0] = 'x';
  expect([changed.pop(), changed[0], changed.length]).toEqual([dids.at(-1), 'x', 3_998]);
  expect([...dids, 'other'].map((did) => findAddress(dids, did))).toEqual([...dids.keys(), -1]);
});
