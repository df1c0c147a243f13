/** How invitations and ballots use up the daily budget for a part's agent. */
import { setImmediate as settle } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { gateAgent } from '../../../node/access/agent-gate.ts';
import { ballotTopicMark, voteTermsMark } from '../../../protocol/decisions/index.ts';
import { standInDid } from '../../../sim/discovery/stand-ins.ts';
import { createSimDisk } from '../../../sim/shell/index.ts';
import { idOf, localAgent } from '../../harness/lone-core.ts';
import { partial } from '../../harness/partial.ts';

const owner = standInDid(1);
const invite = { type: 'invite' };
const ofJob = { [ballotTopicMark]: { kind: 'job' } };
const ofSeries = { ...ofJob, [voteTermsMark]: { isSpaceKept: true } };
const ballot = (decision: string, ext = {}) => ({ type: 'ballot', decision, ext });
const asked = (decision: string, at: number, from = owner) => ({
  type: 'event',
  subscription: `decision:${decision}`,
  event: { kind: 'asked', ballot: { ...ballot(decision, ofJob), id: idOf(at), from, space: idOf(at) } },
});
const noteRefused = vi.fn();

/** Sends the messages in one space, and counts those that reach the agent. */
async function countPassed(daily: number, messages: readonly object[]): Promise<number> {
  let passedCount = 0;
  // The node learns the members when its agent has accepted the invitation.
  const machine = {
    members: () => (passedCount > 0 ? { owners: [owner] } : undefined),
    isMember: () => passedCount > 0,
  };
  const send = gateAgent(
    partial({
      peer: {
        spaces: { machine },
        agents: { receive: vi.fn() },
        decisions: { noteRefused },
        local: new Map(),
        nowMs: () => 0,
      },
      store: createSimDisk().open(),
      log: { noteMessage: vi.fn() },
      senders: { identify: async () => ({ person: 'ben' }) },
    }),
    localAgent(2),
    { daily },
    () => {
      passedCount += 1;
    },
  );

  for (const [at, message] of messages.entries()) {
    send(JSON.stringify({ id: idOf(at), from: owner, space: idOf(99), ...message }), undefined);
  }
  await settle();
  return passedCount;
}

test.for([
  ['an invitation and the first vote', 1, [ballot('a')]],
  ['a vote and its repetition', 1, [ballot('a'), ballot('a')]],
  ['two votes', 2, [ballot('a'), ballot('b')]],
  ['two votes and a repetition of the second', 2, [ballot('a'), ballot('b'), ballot('b')]],
  ['two votes with a question between them', 2, [ballot('a'), { type: 'question' }, ballot('b')]],
  ['a vote and a later question', 1, [ballot('a'), { type: 'question', decision: 'b' }]],
  ['two votes of a job', 1, [ballot('a', ofJob), ballot('b', ofJob)]],
  ['two votes of a series that name a job', 2, [ballot('a', ofSeries), ballot('b', ofSeries)]],
] as const)('%s cost %i', async ([, cost, later]) => {
  const messages = [invite, ...later];

  expect(await countPassed(cost, messages)).toBe(messages.length);
  expect(await countPassed(cost - 1, messages)).toBeLessThan(messages.length);
});

test('a refused vote is also refused when it is repeated', async () => {
  expect(await countPassed(1, [invite, ballot('a'), ballot('b'), ballot('b')])).toBe(2);
});

test('each vote without a space costs one, except the agent’s own, and the node learns of a refusal', async () => {
  const own = asked('own', 52, localAgent(2).did);
  expect(await countPassed(2, [asked('a', 50), asked('b', 51), own, asked('c', 53)])).toBe(3);
  expect(noteRefused).toHaveBeenLastCalledWith('c', localAgent(2).did);
});
