/** What the `check` of a coalition does with each result. Both clients play every row, as requester and as worker. */
import { expect } from 'vitest';
import {
  type AgentRow,
  all,
  call,
  caught,
  crashReplica,
  hire,
  inTurn,
  onMachine,
  type Played,
  type Row,
  type SkillName,
  type Step,
  sleep,
  think,
} from './steps.ts';

const check = sleep(0);
const guess = sleep(1);
const guesses = (count: number) => Array<SkillName>(count).fill('guess');

const guesser = (name: string, answers: string[], more?: Partial<AgentRow>): AgentRow => ({
  name,
  answers,
  skills: { guess },
  ...more,
});
const listRuns = ({ logs }: Played, skill = 'guess') =>
  logs.flatMap((line) => (line.endsWith(`: ${skill} begins`) ? line.split(':')[0]! : []));
const listOutcomes = ({ logs }: Played) => logs.filter((line) => /: (hired|AMP-)/.test(line));

const boss = (run: Step): AgentRow => ({ name: 'boss', on: [1, 2], skills: { run } });
const crashBossAfter = (seconds: number) =>
  all(call('run', { key: 'a', seconds: 900 }), inTurn(sleep(seconds), crashReplica('boss')));

export const checkRows: readonly Row[] = [
  {
    name: 'a refused part gets another attempt, which is told the reason',
    agents: [guesser('solo', ['short', 'wrong', 'ok'])],
    script: hire(['guess'], { check }),
    check(played) {
      const told = played.logs.filter((line) => line.includes('is told'));
      expect(told).toEqual(['solo: is told: too short', 'solo: is told: The check has refused the result.']);
      expect(listOutcomes(played)).toEqual(['user: hired solo']);
    },
  },
  {
    name: 'the error of a check has the refused results, and the other parts finish',
    agents: [
      guesser('solo', ['wrong']),
      { name: 'shop', answers: ['bad', 'ok'], skills: { take: sleep(1), audit: sleep(20) } },
    ],
    script: inTurn(caught(hire(['guess'], { check })), caught(hire(['take', 'audit'], { check }))),
    check(played) {
      expect(listOutcomes(played)).toEqual([
        `user: AMP-1407${'; refused wrong of solo'.repeat(3)}`,
        // The skill is not idempotent.
        'user: AMP-1407; refused bad of shop',
      ]);
      expect(played.logs).toContain('shop: audit ends');
    },
  },
  {
    name: 'verdicts steer the checked coalitions of their requester, and no others',
    agents: [
      guesser('boaster', ['wrong'], { confidence: 0.9 }),
      guesser('modest', ['ok']),
      { name: 'other', on: 2, skills: { lead: hire(['guess'], { check, attempts: 9 }) } },
    ],
    script: inTurn(
      hire(guesses(6), { check, attempts: 9 }),
      hire(['guess'], { check }),
      hire(['guess']),
      call('lead'),
    ),
    check(played) {
      const runs = played.logs.slice(played.logs.indexOf('user: hired modest'));
      expect(listRuns({ ...played, logs: runs }).slice(0, 3)).toEqual(['modest', 'boaster', 'boaster']);
    },
  },
  {
    name: 'verdicts outlast a restart of their requester',
    agents: [
      guesser('boaster', ['wrong'], { confidence: 0.9 }),
      guesser('modest', ['ok']),
      {
        name: 'boss',
        on: [2],
        skills: { lead: hire(guesses(6), { check, attempts: 9 }), take: hire(['guess'], { check }) },
      },
    ],
    script: inTurn(call('lead'), sleep(1), crashReplica('boss'), sleep(30), call('take')),
    check({ logs, ...played }) {
      expect(listRuns({ ...played, logs: logs.slice(logs.indexOf('boss: take begins')) })).toEqual([
        'modest',
      ]);
    },
  },
  {
    name: 'with prices, the cheap bidder goes first, and the last attempt goes to the best',
    agents: [
      guesser('cheap', ['wrong'], { price: 1 }),
      guesser('dear', ['ok'], { price: 20, confidence: 0.7 }),
    ],
    script: inTurn(hire(['guess'], { check, prefer: 'price' }), hire(['guess'])),
    check(played) {
      expect(listRuns(played)).toEqual(['cheap', 'cheap', 'dear', 'dear']);
      expect(listOutcomes(played)).toEqual(['user: hired dear; price 22', 'user: hired dear; price 20']);
    },
  },
  {
    name: 'a check thinks within the budget, and the deadline waits for it',
    agents: [guesser('solo', ['ok'])],
    script: inTurn(
      hire(['guess'], { check: think(1, 70) }),
      caught(hire(guesses(4), { check: think(1), budget: { calls: 3 } })),
    ),
    check(played) {
      expect(played.asked).toBe(4);
      expect(listOutcomes(played)).toEqual([
        'user: hired solo; billed 1',
        'user: AMP-1407; billed 3; refused ok of solo',
      ]);
    },
  },
  {
    name: 'a check that hangs is cancelled with its coalition',
    agents: [
      guesser('solo', ['ok']),
      { name: 'boss', skills: { lead: caught(hire(['guess'], { check: sleep(500), seconds: 10 })) } },
    ],
    script: inTurn(call('lead'), sleep(1)),
    check: ({ logs }) =>
      expect(logs).toEqual(expect.arrayContaining(['boss: AMP-1407', 'boss: check is cancelled'])),
  },
  {
    name: 'a worker that is lost during the check does not cause a second run',
    agents: [guesser('first', ['ok'], { confidence: 0.9 }), guesser('second', ['ok'], { on: 0 })],
    script: all(hire(['guess'], { check: sleep(40) }), inTurn(sleep(5), onMachine('crash', 1))),
    check: (played) =>
      expect([listRuns(played), listOutcomes(played)]).toEqual([['first'], ['user: hired first']]),
  },
  {
    name: 'a durable run keeps its refusals and prices, and takes no refused result for finished',
    agents: [
      guesser('solo', ['wrong'], { on: 0, price: 1, skills: { guess: sleep(10) } }),
      boss(caught(hire(['guess'], { check, seconds: 600 }))),
    ],
    script: crashBossAfter(25),
    check(played) {
      expect(listRuns(played)).toHaveLength(4);
      expect(listOutcomes(played).at(-1)).toMatch(/^boss: AMP-1407.*; price 3(; refused wrong of solo){3}$/);
    },
  },
  {
    name: 'a crash during the check repeats only the check of a part that is not idempotent, or has a key',
    agents: [
      { name: 'shop', on: 0, skills: { take: guess, draft: guess } },
      boss(all(hire(['take'], { check: sleep(20) }), hire(['draft'], { check: sleep(20), key: 'd' }))),
    ],
    script: crashBossAfter(10),
    check(played) {
      const counts = ['take', 'draft', 'check'].map((kind) => listRuns(played, kind).length);
      expect(counts).toEqual([1, 1, 4]);
      expect(listOutcomes(played)).toEqual(Array(2).fill(expect.stringContaining('boss: hired shop')));
    },
  },
];
