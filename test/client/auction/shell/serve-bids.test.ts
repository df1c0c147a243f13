/** A bidder with one place answers requests for bids and tickets. */
import { expect, test, vi } from 'vitest';
import { CallRefusal, type IncomingCall, Limiter } from '../../../../client/calls/index.ts';
import { type Agent, sleep } from '../../../../client/connection/index.ts';
import { createConsider } from '../../../../client/define/auction/consider-call.ts';
import { createMakeBids } from '../../../../client/define/auction/make-bids.ts';
import { serveBids } from '../../../../client/define/auction/serve-bids.ts';
import type { SkillRunner } from '../../../../client/define/serving/run-skill.ts';
import type { AgentDefinition, Self } from '../../../../client.ts';
import { bidSkill, turnSkill } from '../../../../protocol/auction/index.ts';
import type { Did } from '../../../../protocol/brand.ts';
import { range } from '../workload.ts';
import { pass, useVirtualTime } from './fake-auction.ts';

useVirtualTime();

type Handler = (call: IncomingCall) => Promise<unknown>;
const terms = { confidence: 0.9 };

function createRunner(name: string, audience?: string[]): SkillRunner {
  return {
    skill: { name, audience },
    limiter: new Limiter(1),
    pool: name,
    queueMax: 2,
    readInput: async ({ value }: IncomingCall) => value,
    authorize: () => Promise.reject(new CallRefusal('denied', 'not in the audience')),
  } as unknown as SkillRunner;
}

function createCall(more: object = {}): IncomingCall {
  const part = { coalition: 'shed', award: { ticket: '0' } };
  return {
    from: 'ann',
    skill: 'saw',
    part,
    deadlineAt: Infinity,
    signal: new AbortController().signal,
    ...more,
  } as unknown as IncomingCall;
}

function open(onBid?: (asked: { skill: string; input?: unknown }) => unknown, audience?: string[]) {
  const handlers = new Map<string, Handler>();
  const agent = {
    calls: { serve: (skill: string, handler: Handler) => handlers.set(skill, handler) },
  } as unknown as Agent;
  const runner = createRunner('saw', audience);
  const onError = vi.fn();
  const makeBids = createMakeBids(
    { agent, signal: new AbortController().signal } as Self,
    onBid as AgentDefinition['onBid'],
    { selfIn: () => ({}) as Self, onError },
  );
  const server = serveBids(agent, { findRunner: () => runner, makeBids, note: () => undefined });

  /** Returns a list that gets the call's items, and then its reply or its error. */
  function send(skill: string, fields: object = {}, more: object = {}): unknown[] {
    const received: unknown[] = [];
    const emit = async (item: unknown) => received.push(item);
    const value = { skill: 'saw', goal: 'Build', ticket: '0', terms, share: 1, holdMs: 2_000, ...fields };
    handlers.get(skill)!(createCall({ value, emit, ...more })).then(emit, emit);
    return received;
  }

  const { limiter } = runner;
  const { signal } = new AbortController();
  const occupy = async () =>
    (
      await limiter.reserve({ deadlineAt: Infinity, queueMax: Infinity, signal }, { share: 1, skill: 'saw' })
    ).use(signal);
  return { server, runner, limiter, send, occupy, onError, makeBids };
}

test('an agent without `onBid` bids 0.6, and tells its places', async () => {
  const received = open().send(bidSkill);
  await pass();
  expect(received).toMatchObject([{ bids: [{ confidence: 0.6 }], pool: 'saw', capacity: { freeCount: 1 } }]);
});

test.each<[unknown, unknown, number]>([
  [0, { confidence: 0 }, 0],
  [{ confidence: 1, timeMs: 5 }, { confidence: 1, timeMs: 5 }, 0],
  [undefined, null, 0],
  [1.1, null, 1],
  [-0.1, null, 1],
  [{ confidence: 1, timeMs: 0 }, null, 1],
  [{ confidence: 1, time: 5 }, null, 1],
])('%j from `onBid` gives the bid %j and %i errors', async (returned, bid, errorCount) => {
  const { send, onError } = open(() => returned);
  const received = send(bidSkill);
  await pass();
  expect(received).toMatchObject([{ bids: [bid] }]);
  expect(onError).toHaveBeenCalledTimes(errorCount);
});

test('`onBid` runs for 16 inputs at once, and the bids keep their order', async () => {
  const onBid = vi.fn(({ input }: { input?: unknown }) => sleep(10).then(() => input));
  const inputs = range(40, (at) => at / 40);
  const received = open(onBid).send(bidSkill, { inputs });
  await pass();
  expect(onBid).toHaveBeenCalledTimes(16);

  await pass(30);
  expect(received).toMatchObject([{ bids: inputs.map((confidence) => ({ confidence })) }]);
});

test.each([
  [249, true],
  [250, false],
])('a bid that takes %i ms is cheap: %s', async (ms, isCheap) => {
  const received = open(() => sleep(ms)).send(bidSkill);
  await pass(ms);
  expect(received).toMatchObject([{ isCheap }]);
});

test.each([bidSkill, turnSkill])('%s refuses a requester outside the audience', async (skill) => {
  const received = open(undefined, ['carpenters']).send(skill);
  await pass();
  expect(received).toMatchObject([{ kind: 'denied' }]);
});

test('an unused place is held for the asked time', async () => {
  const { send, limiter, server, runner } = open();
  const received = send(turnSkill);
  await pass(1_999);
  expect([received, limiter.isFull]).toEqual([[{ terms }], true]);

  await pass(1);
  expect([received, limiter.isFull]).toEqual([[{ terms }, {}], false]);
  expect(server.takePlace(createCall(), runner)).toBeUndefined();
});

test.each([
  { from: 'ben' },
  { skill: 'drill' },
  { part: { coalition: 'barn', award: { ticket: '0' } } },
  { part: { coalition: 'shed', award: { ticket: '1' } } },
])('a held place goes to its own part, and not to one with %j', async (other) => {
  const { send, server, runner } = open();
  const tickets = [send(turnSkill), send(turnSkill, { ticket: '1' })];
  await pass();
  expect(() => server.takePlace(createCall(other), runner)).toThrow(
    expect.objectContaining({ kind: 'overloaded' }),
  );

  expect(server.takePlace(createCall(), runner)).toBeDefined();
  await pass();
  expect(tickets).toEqual([[{ terms }, {}], [expect.objectContaining({ waitMs: 1_000 })]]);
});

test('a requester that leaves a place unused loses its other tickets', async () => {
  const { send } = open();
  send(turnSkill);
  const own = send(turnSkill, { ticket: '1', share: 0.5, terms: { ...terms, timeMs: 6_000 } });
  const other = send(turnSkill, {}, { from: 'ben' });
  await pass(2_000);
  expect(own).toMatchObject([{ waitMs: 1_000 }, {}]);
  expect(other).toMatchObject([{ waitMs: 4_000 }, { terms }]);
});

test('a full queue refuses a ticket, and draining ends only the waiting ones', async () => {
  const { send, server } = open();
  const tickets = range(4, (at) => send(turnSkill, { ticket: `${at}` }));
  await pass();
  server.drain();
  await pass();
  expect(tickets.map((received) => received.at(-1))).toEqual([
    { terms },
    {},
    {},
    { refusal: expect.any(String) },
  ]);
});

test('a ticket with little more than the usual time left makes way for the next', async () => {
  const { send, occupy } = open();
  const first = await occupy();
  await pass(1_000);
  first.leave();

  send(turnSkill, { holdMs: 8_100 }, { from: 'ben' });
  const tickets = range(2, (at) => send(turnSkill, { ticket: `${at}` }, { deadlineAt: 11_000 }));
  await pass(8_100);
  expect(tickets.map((received) => received.at(-1))).toEqual([{ refusal: expect.any(String) }, { terms }]);
});

test.each([
  [750, false, 0.9],
  [751, false, 0.2],
  [0, true, 0.2],
  [undefined, true, 0.9],
])(
  '1 s after a task began, a bid aged %s ms that must wait (%s) holds as %d',
  async (bidAgeMs, mustWait, confidence) => {
    const { send, occupy } = open(() => 0.2);
    const place = await occupy();
    await pass(1_000);
    if (!mustWait) place.leave();

    const received = send(turnSkill, { bidAgeMs });
    await pass();
    if (mustWait) place.leave();
    await pass();
    expect(received.at(-1)).toEqual({ terms: { confidence } });
  },
);

test('a renewed promise sets the wait for others', async () => {
  const { send, limiter } = open(() => ({ confidence: 1, timeMs: 7_000 }));
  send(turnSkill, { bidAgeMs: 0 });
  await pass();
  expect(limiter.describe().waitMs).toBe(7_000);
});

test.each([
  [1_999, { refusal: expect.any(String) }, false],
  [2_001, { terms }, true],
])('a renewal can withdraw the bid only within the holding time (%i ms)', async (ms, item, isFull) => {
  const { send, limiter } = open(() => sleep(ms));
  const received = send(turnSkill, { bidAgeMs: 0 });
  await pass(2_100);
  expect([received, limiter.isFull]).toEqual([[item], isFull]);
});

test.each([
  [
    ['saw', 'drill', 'glue'],
    2,
    {
      skills: ['saw', 'drill'],
      confidence: 0.4,
      quality: 0.4,
      cost: { timeMs: 700 },
    },
  ],
  [['saw', 'drill'], undefined, { refuse: 'declined' }],
  [['glue', 'paint'], 2, { refuse: 'busy' }],
])(
  'by mail, with the place for glue taken, a call for %j and %s seats gets %j',
  async (skills, team, answer) => {
    const { makeBids } = open(({ skill }) => (skill === 'saw' ? { confidence: 0.9, timeMs: 700 } : 0.4));
    const runners = new Map(['saw', 'drill', 'glue'].map((name) => [name, createRunner(name)]));
    const { signal } = new AbortController();
    await runners.get('glue')!.limiter.enter(Infinity, signal);

    const consider = createConsider({ agent: { calls: { readPayer: () => undefined } }, signal } as Self, {
      makeBids,
      match: async (label) => runners.get(label),
    });
    expect(
      await consider({ content: 'Build', skills, team, ceiling: {}, workMs: 9_000 }, 'ann' as Did),
    ).toMatchObject(answer);
  },
);
