/** What `rate` and the `record` of a vote change. Both clients play every row, as requester and as worker. */
import { expect } from 'vitest';
import {
  type AgentRow,
  all,
  call,
  crashReplica,
  hire,
  inTurn,
  log,
  onMachine,
  type Played,
  type Row,
  rateLate,
  type SkillName,
  type Step,
  sleep,
  upgrade,
  vote,
} from './steps.ts';

const work = sleep(1);
const times = (count: number, step: Step) => inTurn(...Array<Step>(count).fill(step));
const guesses = (count: number) => Array<SkillName>(count).fill('guess');

const boaster: AgentRow = {
  name: 'boaster',
  answers: ['wrong'],
  confidence: 0.9,
  skills: { guess: work, audit: work, draft: work },
};
const modest: AgentRow = { ...boaster, name: 'modest', answers: ['ok'], confidence: 0.6 };

/** The winners after the step `log('now')`. */
function listLateWinners({ logs }: Played): readonly string[] {
  return logs.slice(logs.indexOf('user: now')).flatMap((line) => /: hired (\w+)/.exec(line)?.[1] ?? []);
}

function listVotes({ logs }: Played) {
  return logs.flatMap((line) => {
    const [, outcome, weights] = /^user: (\w+) by (.*)/.exec(line) ?? [];
    return weights === undefined ? [] : { outcome, weights: JSON.parse(weights) as Record<string, number> };
  });
}

export const rateRows: readonly Row[] = [
  {
    name: 'ratings steer the awards of their skill on every node, and of no other skill',
    agents: [boaster, modest, { name: 'other', on: 2, skills: { lead: hire(['guess']) } }],
    script: inTurn(
      times(8, hire(['guess'], { rates: 'now' })),
      sleep(10),
      log('now'),
      hire(['guess']),
      call('lead'),
      hire(['audit']),
    ),
    check: (played) => expect(listLateWinners(played)).toEqual(['modest', 'modest', 'boaster']),
  },
  {
    name: 'ratings outlast a restart of their node',
    agents: [
      boaster,
      modest,
      { name: 'boss', on: [2], skills: { lead: hire(guesses(8), { rates: 'now' }), take: hire(['guess']) } },
    ],
    script: inTurn(
      call('lead'),
      onMachine('crash', 2),
      sleep(5),
      onMachine('restart', 2),
      sleep(30),
      log('now'),
      call('take'),
    ),
    check: (played) => expect(listLateWinners(played)).toEqual(['modest']),
  },
  {
    name: 'a late rating counts for a replica that has been replaced, also in a part with a key',
    agents: [
      { ...boaster, on: [1] },
      { ...modest, on: [2] },
    ],
    script: inTurn(
      times(6, hire(['draft'], { key: 'a', rates: 'late' })),
      crashReplica('boaster'),
      sleep(30),
      rateLate,
      log('now'),
      hire(['draft'], { key: 'b' }),
    ),
    check: (played) => expect(listLateWinners(played)).toEqual(['modest']),
  },
  {
    name: 'a late rating counts for the version that did the work, so a new version gets its chance',
    agents: [
      { ...boaster, on: [1] },
      { ...modest, on: [2] },
    ],
    script: inTurn(
      times(6, hire(['guess'], { rates: 'late' })),
      upgrade('boaster'),
      sleep(10),
      rateLate,
      log('now'),
      hire(['guess']),
    ),
    check: (played) => expect(listLateWinners(played)).toEqual(['boaster']),
  },
  {
    name: 'a durable run rates the parts that an earlier attempt has finished',
    agents: [
      { ...boaster, on: 0, skills: { guess: work, audit: sleep(20) } },
      { ...modest, on: 0, skills: { guess: work }, confidence: 0.3 },
      {
        name: 'boss',
        on: [1, 2],
        skills: { run: hire([...guesses(8), 'audit'], { rates: 'now', seconds: 600 }) },
      },
    ],
    script: inTurn(
      all(call('run', { key: 'a', seconds: 900 }), inTurn(sleep(12), crashReplica('boss'))),
      sleep(10),
      log('now'),
      hire(['guess']),
    ),
    check(played) {
      expect(played.logs.filter((line) => line === 'boss: run begins')).toHaveLength(2);
      expect(played.logs.filter((line) => line.endsWith('guess begins'))).toHaveLength(9);
      expect(listLateWinners(played)).toEqual(['modest']);
    },
  },
  {
    name: 'with a record, one slow voter that is right comes to outweigh two that are wrong',
    agents: [
      { name: 'ada', ballot: sleep(3) },
      { name: 'bo', ballot: sleep(0), choice: 'no' },
      { name: 'cy', ballot: sleep(0), choice: 'no', on: 2 },
    ],
    script: inTurn(
      times(12, vote(['ada', 'bo', 'cy'], { record: 'triage' })),
      vote(['ada', 'bo', 'cy'], { record: 'other' }),
      vote(['ada', 'bo', 'cy']),
    ),
    check(played) {
      const votes = listVotes(played);
      const { ada, bo, cy } = votes[11]!.weights;
      expect([0, 11, 12].map((at) => votes[at]!.outcome)).toEqual(['no', 'yes', 'no']);
      expect(ada).toBeGreaterThan(bo! + cy!);
      expect(played.logs).toContain('user: no');
    },
  },
];
