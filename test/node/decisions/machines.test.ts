/** Which replica votes, and what the voters' machines can do. */
import { expect, test } from 'vitest';
import type { Agent } from '../../../client/connection/index.ts';
import type { DecideRule } from '../../../client/decisions/index.ts';
import { replaceVoters } from '../../../client/define/votes/lost-voters.ts';
import { judgeMachines, spreadVoters, type Voter } from '../../../client/define/votes/vote-machines.ts';
import { survivesLoss } from '../../../node/runtime/decisions/voter-consents.ts';
import type { Did } from '../../../protocol/brand.ts';
import { partial } from '../../harness/partial.ts';

/** @param text such as `a1 a2? b1!`: instances of a and b on the machines 1 and 2, of which one is suspect and one offline */
function list(text: string) {
  const listed = text.split(' ').map((word) => {
    const did = word.replace(/[?!]/, '') as Did;
    const [identity, node] = word;
    return {
      did,
      identity,
      node,
      name: `name ${did}`,
      capabilities: [],
      isHere: node === '0',
      expiresAt: 1,
      isOnline: !word.endsWith('!'),
      verdict: word.endsWith('?') ? 'suspect' : undefined,
    };
  });
  const agent = partial<Agent>({
    isUp: true,
    on: () => () => undefined,
    listAgents: async () => listed,
  });
  const voters = [...Map.groupBy(listed, ({ identity }) => identity).values()].map(([first]) =>
    partial<Voter>(first!),
  );
  return { agent, listed, voters, dids: listed.map(({ did }) => did) };
}

const show = (voters?: readonly Voter[]) => voters?.map(({ did }) => did).join(' ');

test.for<[string, string[], string]>([
  ['a1 a2 b1 b2 c1 c2 d1 d2', [], 'a1 b2 c1 d2'],
  ['a1 a2 b1', [], 'a2 b1'],
  ['a1 a2? a3! b1', [], 'a1 b1'],
  ['a1 a2 b1', ['a1'], 'a1 b1'],
  ['a1 a2 b1', ['name a1'], 'a1 b1'],
])('of the instances %s, with %j named, %s vote', async ([text, refs, expected]) => {
  const { agent, voters } = list(text);
  expect(show(await spreadVoters(agent, voters, refs))).toBe(expected);
});

test.for<[string, string, Record<string, string[]>, string | undefined]>([
  ['an answering instance stays', 'a1 a2', {}, undefined],
  ['an offline instance is replaced', 'a1! a2', {}, 'a2'],
  ['a suspect instance is replaced', 'a1? a2', {}, 'a2'],
  ['a silent instance is replaced', 'a1 a2', { silent: ['a1'] }, 'a2'],
  ['a suspect or replaced instance is no substitute', 'a1! a2? a3', { lost: ['a3'] }, undefined],
  ['the emptiest machine substitutes', 'a1! a2 a3 b2', {}, 'a3 b2'],
  ['another machine is preferred', 'a1! a1x a2 b2', {}, 'a2 b2'],
  ['the same machine will do', 'a1 a1x', { silent: ['a1'] }, 'a1x'],
  ['a counted ballot needs no substitute', 'a1! a2', { cast: ['a1'], counted: ['a1'] }, undefined],
  ['a ballot in a fragile vote needs one', 'a1! a2 b3', { cast: ['a1', 'b3'] }, 'a2 b3'],
  ['no round is held that would lose a ballot', 'a1! a2 b1!', { cast: ['b1'] }, undefined],
  ['a lost voter without a ballot prevents no round', 'a1! a2 b1!', {}, 'a2 b1'],
])('%s', async ([, text, { cast, counted, lost, silent = [] }, expected]) => {
  const { agent, voters } = list(text);
  const round = { voters, cast: new Set(cast), counted: new Set(counted), lost: new Set(lost) };
  const caller = { agent, signal: new AbortController().signal };
  expect(show(await replaceVoters(partial(caller), partial(round), silent as Did[]))).toBe(expected);
});

test.for<[DecideRule, number, string, boolean]>([
  ['majority', 4, 'a1 b2 c2', true],
  ['majority', 5, 'a1 b2 c2', false],
  ['two-thirds', 3, 'a1 b2 c2', true],
  ['two-thirds', 5, 'a1 b2 c2 d2', false],
  ['unanimity', 2, 'a1 b1', true],
  ['unanimity', 3, 'a1 b2 c2', false],
  ['approval', 7, 'a1 b2 c2 d3', true],
  ['approval', 3, 'a1 b2 c3', false],
])('under %s among %i voters, one machine of %s can decide: %s', async ([rule, count, text, expected]) => {
  const { agent, dids } = list(text);
  const { warning, toleratedFaults } = await judgeMachines(agent, dids, count, rule, undefined);
  expect([warning !== undefined, toleratedFaults]).toEqual([expected, 0]);
});

test.for<[string, number, string, number]>([
  ['a1 b2 c3 d4 e5', 4, 'byzantine', 1],
  ['a1 b2 c3 d4 e5', 7, 'byzantine', 2],
  ['a1 b2 c3 d4', 7, 'byzantine', 1],
  ['a1 b2 c3 d3', 4, 'byzantine', 0],
  ['a1 b2 c3 d4', 4, 'not-byzantine', 0],
])(
  'the ballots of %s with a committee of %i (%s) tolerate %i faults',
  async ([text, length, label, expected]) => {
    const { agent, dids } = list(text);
    const judged = await judgeMachines(
      agent,
      dids,
      dids.length,
      'byzantine',
      partial({ label, members: { length } }),
    );
    expect(judged.toleratedFaults).toBe(expected);
  },
);

test('a ballot from an unknown machine may be from any, and no ballots cause no warning', async () => {
  const { agent, dids } = list('a1 b1 c2');
  const judge = (cast: Did[]) => judgeMachines(agent, cast, 5, 'majority', undefined);
  expect(await judge([...dids, 'gone' as Did])).toMatchObject({
    machineCount: 2,
    warning: expect.any(String),
  });
  expect(await judge([])).toEqual({ machineCount: 0, toleratedFaults: 0 });
});

test.for([
  ['a0 b0', false],
  ['a0 b1 c2', false],
  ['a0 b1 c2 d3', true],
  ['a0 b1 c2 d3 e3', false],
] as const)('a BFT vote of %s survives the loss of any machine: %s', ([text, expected]) => {
  expect(survivesLoss(partial(list(text).listed))).toBe(expected);
});
