/** A contract after its first award. Each bidder asks for 50 tokens, and earlier ones have a better reputation. */
import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import type { Did, MessageId } from '../../../protocol/brand.ts';
import { nothing } from '../../../protocol/budget/index.ts';
import { type Cfp, createInitiator } from '../../../protocol/contract-net/index.ts';
import type { InitiatorInput } from '../../../protocol/contract-net/initiator-types.ts';

const task = 'task' as MessageId;
const keys = { hash: (bytes: Uint8Array) => new Uint8Array(createHash('sha256').update(bytes).digest()) };
const tokens = (count: number) => ({ ...nothing, tokens: count });
const offer = { cost: tokens(50), quality: 0.8, confidence: 1, skills: [] };
const cfp: Cfp = {
  task,
  content: 'Build',
  skills: [],
  criteria: { rule: 'quality' },
  ceiling: {},
  minConfidence: 0,
  bidsMax: 8,
  deadlineAt: 1_000,
  leaseMs: 300,
  endsAt: 9_000,
};

function open(bidders = ['a']) {
  const machine = createInitiator({ keys }, { self: 'requester' as Did, cfp });
  const winners: string[] = [];

  /** By default, the input comes from the latest winner. */
  function step(type: InitiatorInput['type'], more: object = {}) {
    const body = { task, fencing: winners.length, spent: tokens(20), content: 'a wall' };
    const effects = machine.step({
      type,
      atMs: 100,
      from: winners.at(-1),
      body,
      ...more,
    } as unknown as InitiatorInput);
    for (const effect of effects) if (effect.type === 'send-award') winners.push(effect.body.winner);
    return effects;
  }

  step('open-call');
  for (const [at, from] of bidders.entries())
    step('bid-received', {
      from,
      body: { task, offer },
      reputation: 1 - at / 10,
      isAvoided: from === 'sick',
    });
  step('close-call');
  return { step, winners };
}

test('a task goes to at most four bidders, and to sick ones last', () => {
  for (const [bidders, last] of [
    ['abc', 'sick'],
    ['abcd', 'd'],
  ] as const) {
    const { step, winners } = open(['sick', ...bidders]);
    for (let count = 0; count < 5; count++) step('failure-received');
    expect(winners).toEqual(['a', 'b', 'c', last]);
  }
});

test.each([
  ['decline-received', '', 0],
  ['failure-received', '', 20],
  ['result-received', '', 20],
  ['withdraw-call', '', 50],
  ['timer-fired', 'lease', 50],
  ['timer-fired', 'end', 50],
] as const)('%s %s costs the requester %i tokens', (type, timer, count) => {
  expect(open().step(type, { timer: `contract/${task}/${timer}` })).toContainEqual({
    type: 'settle-grant',
    fencing: 1,
    spent: tokens(count),
    returned: tokens(50 - count),
  });
});

test.each(['progress-received', 'partial-received', 'recovered'] as const)('%s renews the lease', (type) => {
  expect(open().step(type, { atMs: 250 })).toContainEqual({
    type: 'set-timer',
    timer: `contract/${task}/lease`,
    dueAtMs: 550,
  });
});

test('a failed contract keeps its latest partial result', () => {
  const { step } = open();
  step('partial-received');
  expect(step('failure-received').at(-1)).toMatchObject({ outcome: { kind: 'failure', partial: 'a wall' } });
});

test.each([
  [0.51, 'ignored'],
  [0.49, 'report-fault'],
])('a rating of %d for a claimed quality of 0.8 gives %s', (quality, type) => {
  const { step } = open();
  step('result-received');
  expect(step('judge-result', { quality })).toMatchObject([{ type }]);
});
