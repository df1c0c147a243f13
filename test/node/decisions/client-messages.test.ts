/** What a requester and a voter tell their node, and when. */
import { EventEmitter } from 'node:events';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { Agent } from '../../../client/connection/index.ts';
import {
  answerBallots,
  answerTopic,
  holdDecision,
  onBallot,
  readVoteBounds,
  topicOfVote,
} from '../../../client/decisions/index.ts';
import { CastBallots } from '../../../client/define/votes/lost-voters.ts';
import { ballotTopicMark } from '../../../protocol/decisions/index.ts';
import { partial } from '../../harness/partial.ts';

beforeEach(() => void vi.useFakeTimers({ now: 1_000 }));
afterEach(() => void vi.useRealTimers());

function connect() {
  const events = new EventEmitter();
  const sent: Record<string, unknown>[] = [];
  const send = async (message: Record<string, unknown>) => sent.push(message);
  function on(name: string, listener: () => void) {
    events.on(name, listener);
    return () => events.off(name, listener);
  }
  async function emit(name: string, ...values: unknown[]) {
    events.emit(name, ...values);
    await vi.advanceTimersByTimeAsync(0);
  }
  return {
    sent,
    emit,
    agent: partial<Agent>({ did: 'self', on, send, tellNode: send, calls: { readPayer: () => undefined } }),
  };
}

function ask(init: object) {
  const { agent, sent, emit } = connect();
  const ended = vi.fn();
  holdDecision(agent, 'space', partial({ options: [], rule: 'majority', deadlineMs: 10_000, ...init })).then(
    ended,
    ({ code }) => ended(code),
  );
  return {
    sent,
    emit,
    ended,
    report: (event: object) => emit('event', `decision:${sent[0]!.decision}`, event),
  };
}

test.for<[object, number, number]>([
  [{ tieBreak: true }, 0, 35_000],
  [{}, 0, 25_000],
  [{ rule: 'byzantine' }, 0, 25_000],
  [{ tieBreak: true }, 3_000, 41_000],
])(
  'a requester with %j and %i ms of thinking gives up on its node after %i ms',
  async ([init, extraMs, ms]) => {
    const overtime = { extraMs: 0, limitAt: 1e6 };
    const { ended } = ask({ ...init, overtime });
    overtime.extraMs = extraMs;
    await vi.advanceTimersByTimeAsync(ms - 1);
    expect(ended).not.toHaveBeenCalled();

    await vi.advanceTimersByTimeAsync(1);
    expect([ended.mock.calls, vi.getTimerCount()]).toEqual([[['AMP-1505']], 0]);
  },
);

test('an open vote is extended by the thinking since its start, up to the limit', async () => {
  const overtime = { extraMs: 500, limitAt: 21_000 };
  const { sent, report } = ask({ overtime });
  for (const extraMs of [600, 2_500, 99_000]) {
    overtime.extraMs = extraMs;
    await vi.advanceTimersByTimeAsync(1_000);
    await report({ kind: 'opened' });
  }
  expect(sent).toMatchObject([
    { deadlineAt: 11_000, extendsUntil: 21_000 },
    { extraMs: 2_000 },
    { extraMs: 20_000 },
  ]);
});

test('after a reconnect, a requester repeats its request, or only fetches the outcome of an open vote', async () => {
  const onBallots = vi.fn();
  const { sent, emit, report, ended } = ask({ onBallots });
  await emit('up');
  await report({ kind: 'opened' });
  await emit('up');
  expect(sent.map(({ extraMs }) => extraMs)).toEqual([undefined, undefined, 0]);

  await emit('error', { facts: { about: 'other' } });
  await report({ kind: 'ballots', voters: ['ada'], isFragile: true });
  expect([ended.mock.calls, onBallots.mock.calls]).toEqual([[], [[['ada'], true]]]);
});

const ballot = { type: 'ballot', decision: 'd', question: '', deadlineAt: 1_001, record: {} };

test.for(['voted', 'decided'])(
  'a voter answers only open questions to itself, and resends until `%s`',
  async (kind) => {
    const { agent, sent, emit } = connect();
    answerBallots(agent, () => ({ choice: 'yes', opinion: 'Safe' }));
    for (const changes of [
      { deadlineAt: 1_000 },
      { record: { decision: { voters: [{ did: 'other' }] } } },
      {},
    ]) {
      await emit('message', { ...ballot, ...changes });
    }
    await emit('up');
    await emit('event', 'decision:d', { kind, decision: 'd' });
    await emit('up');
    expect(sent).toEqual(Array(2).fill({ type: 'vote', decision: 'd', choice: ['yes'], opinion: 'Safe' }));
  },
);

test('a voter resends an abstention after a reconnect', async () => {
  const { agent, sent, emit } = connect();
  answerBallots(agent, () => undefined);
  await emit('message', ballot);
  await emit('up');
  expect(sent).toEqual(Array(2).fill({ type: 'vote', decision: 'd', choice: [] }));
});

test("a topic's handler takes its ballots and ties from the general one, until it stops", async () => {
  const { agent, sent, emit } = connect();
  const about = (kind: string, id: string) => ({ ...ballot, ext: { [ballotTopicMark]: { kind, id } } });
  answerBallots(agent, () => 'general');
  const stop = answerTopic(agent, { kind: 'job', id: '1' }, ({ rule }) => rule ?? 'own');

  for (const message of [about('job', '1'), about('job', '2'), about('search', '1')]) {
    await emit('message', message);
  }
  await emit('event', 'decision:d', { ...about('job', '1'), kind: 'tie' });
  stop();
  await emit('message', about('job', '1'));
  expect(sent.flatMap(({ choice }) => choice)).toEqual(['own', 'general', 'general', 'tie', 'general']);
});

test('a voter accepts each plain invitation once, unless its program answers first', async () => {
  const { agent, sent, emit } = connect();
  onBallot(agent, () => 'yes');
  for (const message of [
    { space: 'plain' },
    { space: 'plain' },
    { space: 'refused' },
    { thread: 't' },
    { terms: {} },
    { reader: true },
  ]) {
    await emit('message', { type: 'invite', goal: '', ...message });
  }
  await emit('sent', { type: 'refuse', space: 'refused' });
  await vi.advanceTimersByTimeAsync(200);
  expect(sent).toMatchObject([{ type: 'accept', space: 'plain' }]);
});

test('a handler runs once for all rounds of a vote, and again for anything else', () => {
  const ballots = new CastBallots<number>();
  let runCount = 0;
  const cast = (changes: object) =>
    ballots.castOnce(partial({ space: 's', topic: topicOfVote('1'), ...changes }), () => ++runCount);
  expect([{}, { space: 'next' }].map(cast)).toEqual([1, 1]);

  const others = [
    { topic: topicOfVote('2') },
    { rule: 'tie' },
    { from: 'bo' },
    { question: '?' },
    { options: [] },
    { topic: {} },
    { topic: {} },
  ];
  expect(others.map(cast)).toEqual([2, 3, 4, 5, 6, 7, 8]);
});

test('a handler outlasts the deadline if another round may follow, or if its requester can cancel it', () => {
  const bounds = (changes: object) =>
    readVoteBounds(partial({ from: 'self', topic: {}, deadlineAt: 5_000, ...changes }));

  expect(bounds({})).toEqual({ deadlineAt: 5_000 });
  expect(bounds({ topic: topicOfVote('1'), deadlineAt: 201_000 }).deadlineAt).toBe(401_000);
  expect(bounds({ topic: topicOfVote('1'), requester: 'ada' })).toEqual({
    account: { requester: 'ada', id: '1', isLimited: false },
    deadlineAt: 301_000,
  });
});
