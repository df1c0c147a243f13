/** What happens to nested work at each event of its life. Both clients play every row, as requester and as worker. */
import { expect } from 'vitest';
import { checkRows } from './check-rows.ts';
import { rateRows } from './rate-rows.ts';
import {
  type AgentRow,
  all,
  background,
  broadcast,
  call,
  cancelAfter,
  caught,
  crashReplica,
  fail,
  hire,
  inTurn,
  log,
  onMachine,
  type Played,
  type Row,
  repeat,
  type SkillName,
  type Step,
  sleep,
  submit,
  think,
  upgrade,
  vote,
} from './steps.ts';

const times = <Item>(length: number, make: (at: number) => Item) =>
  Array.from({ length }, (_, at) => make(at));
const countOf = ({ logs }: Played, end: string) => logs.filter((line) => line.endsWith(end)).length;
const hasLogs =
  (...lines: string[]) =>
  (played: Played) =>
    expect(played.logs).toEqual(expect.arrayContaining(lines));
const warningOf = (text: string) => expect.arrayContaining([expect.stringContaining(text)]);

const idle = sleep(0);
const long = { seconds: 400 };
const ayes = times(2, (at): AgentRow => ({ name: `aye${at}`, ballot: idle }));
const settledVote = vote(['aye0', 'aye1', 'slow']);
const budget = (calls: number) => ({ budget: { calls } });

function besideFailure(name: string, audit: Step, request: Step): Row {
  return {
    name,
    agents: [
      { name: 'auditor', skills: { audit } },
      { name: 'shop', on: 2, skills: { take: all(call('audit'), fail()) } },
    ],
    script: inTurn(caught(request), sleep(20)),
    check: (played) => expect(countOf(played, 'audit ends')).toBe(1),
  };
}

const handlerEnds: readonly Row[] = [
  {
    name: 'the background work of a success is the agent’s own',
    agents: [{ name: 'shop', skills: { take: background(think(8)) } }],
    script: inTurn(hire(['take'], budget(3)), sleep(20)),
    check: (played) => expect(played.answered).toBe(8),
  },
  {
    name: 'an unawaited call of a reply outlives its requester’s deadline',
    agents: [
      { name: 'auditor', skills: { audit: sleep(12) } },
      {
        name: 'shop',
        on: 2,
        skills: { take: idle },
        bid: background(call('audit')),
        ballot: background(call('audit')),
      },
    ],
    script: inTurn(hire(['take'], { seconds: 10 }), vote(['shop'], { seconds: 10 }), sleep(30)),
    check: (played) => expect(countOf(played, 'audit ends')).toBe(2),
  },
  besideFailure('an audit beside a throwing branch finishes', sleep(3), call('take')),
  besideFailure('that audit may think', think(3), hire(['take'])),
  besideFailure('it may think within a budget', think(3), hire(['take'], budget(9))),
  {
    name: 'a loop that a failed call has started goes on',
    agents: [{ name: 'shop', skills: { take: inTurn(background(...times(9, () => sleep(10))), fail()) } }],
    script: inTurn(caught(call('take')), sleep(95)),
    check: hasLogs('shop: background ends'),
  },
  {
    name: 'a branch beside a failure keeps the budget, and the bill names it',
    agents: [{ name: 'shop', skills: { take: all(think(40), fail()) } }],
    script: inTurn(caught(hire(['take'], budget(5))), sleep(50)),
    check(played) {
      expect(played.asked).toBe(5);
      expect(played.logs).toContain('user: AMP-1407; billed 1; unknown shop');
    },
  },
];

function unwantedOffer(name: string, seconds: number, asked: number): Row {
  return {
    name,
    agents: [
      { name: 'pricer', skills: { price: inTurn(sleep(seconds), think(5, 6)) } },
      { name: 'shop', on: 2, offer: call('price') },
    ],
    script: inTurn(broadcast(2), sleep(50)),
    check: (played) => expect(played).toMatchObject({ asked, answered: 0 }),
  };
}

const requesterHasEnough: readonly Row[] = [
  {
    name: 'a voter warms up after the vote is settled',
    agents: [
      ...ayes,
      { name: 'pricer', skills: { price: sleep(9) } },
      { name: 'slow', on: 2, ballot: call('price') },
    ],
    script: inTurn(settledVote, sleep(15)),
    check: hasLogs('slow: ballot ends'),
  },
  {
    name: 'a bidder finishes loading after it has lost',
    agents: [
      { name: 'slow', skills: { take: idle }, bid: sleep(9) },
      { name: 'shop', on: 2, skills: { take: idle } },
    ],
    script: inTurn(hire(['take']), sleep(15)),
    check: hasLogs('user: hired shop', 'slow: bid ends'),
  },
  {
    name: 'a listener thinks, and then works',
    agents: [{ name: 'shop', offer: inTurn(think(1, 0.5), sleep(30)) }],
    script: inTurn(broadcast(2), sleep(40)),
    check: hasLogs('shop: offer ends'),
  },
  unwantedOffer('the thinker that an unwanted offer has hired stops', 0, 1),
  unwantedOffer('that thinker does not begin later', 8, 0),
  {
    name: 'the thinker of a losing bid leaves the budget to the winner',
    agents: [
      { name: 'pricer', skills: { price: think(50, 2) } },
      { name: 'slow', on: 2, skills: { take: idle }, bid: call('price') },
      { name: 'shop', skills: { take: think(10, 4) } },
    ],
    script: hire(['take'], budget(30)),
    check: (played) => expect(played.logs).toContain('shop: take ends'),
  },
  {
    name: 'a voter that polls ends after five minutes',
    agents: [...ayes, { name: 'slow', ballot: repeat(sleep(1)) }],
    script: inTurn(settledVote, sleep(280), log('later'), sleep(40)),
    check: ({ logs }) => expect(logs.slice(-2)).toEqual(['user: later', 'slow: ballot is cancelled']),
  },
];

function cancelled(name: string, request: Step): Row {
  return {
    name,
    agents: [
      { name: 'pricer', skills: { price: sleep(20) } },
      { name: 'slow', on: 2, skills: { take: idle }, bid: call('price'), ballot: call('price') },
      { name: 'boss', skills: { lead: request } },
    ],
    script: inTurn(caught(call('lead', { seconds: 1.5 })), sleep(30)),
    check: hasLogs('pricer: price is cancelled'),
  };
}

const requesterLeaves: readonly Row[] = [
  cancelled('a cancelled vote cancels the calls of its voters', vote(['slow'])),
  cancelled('a cancelled coalition cancels the calls of its bidders', hire(['take'])),
  {
    name: 'a coalition and an LLM call can be cancelled',
    agents: [{ name: 'shop', skills: { take: think(3, 9) } }],
    script: inTurn(all(cancelAfter(3, hire(['take'])), cancelAfter(3, think(1, 9))), sleep(30)),
    check: (played) => expect(played).toMatchObject({ asked: 2, answered: 0 }),
  },
];

function stalled(name: string, init = {}): Row {
  return {
    name,
    agents: [{ name: 'shop', on: 2, skills: { take: think(12, 5) } }],
    script: all(
      hire(['take'], { seconds: 280, ...init }),
      inTurn(sleep(2), onMachine('freeze', 0), sleep(28), onMachine('thaw', 0)),
    ),
    check: (played) => expect([played.asked, countOf(played, 'take ends')]).toEqual([12, 1]),
  };
}

function lostBudget(name: string, agents: AgentRow[], request: Step): Row {
  return {
    name,
    agents: [...agents, { name: 'boss', on: 2, start: inTurn(sleep(5), caught(request)) }],
    script: inTurn(sleep(6.5), onMachine('crash', 2), sleep(330)),
    check({ asked }) {
      expect(asked).toBeGreaterThan(0);
      expect(asked).toBeLessThanOrEqual(4);
    },
  };
}

const slowVoter: AgentRow = { name: 'slow', ballot: caught(think(30)) };

const requesterIsLost: readonly Row[] = [
  stalled('a part survives its requester’s stall of 28 s'),
  stalled('it does so under a budget', budget(20)),
  {
    name: 'an upgraded requester goes on limiting and billing',
    agents: [
      { name: 'shop', skills: { take: think(30) } },
      { name: 'boss', on: [2], skills: { lead: caught(hire(['take'], budget(10))) } },
    ],
    script: all(call('lead'), inTurn(sleep(1), upgrade('boss'))),
    check: (played) => expect([played.asked, countOf(played, 'AMP-1407; billed 10')]).toEqual([10, 1]),
  },
  lostBudget(
    'a part waits for a lost budget',
    [{ name: 'shop', skills: { take: think(30) } }],
    hire(['take'], budget(4)),
  ),
  lostBudget('so does a call', [{ name: 'shop', skills: { take: think(30) } }], call('take', budget(4))),
  lostBudget('so does a voter', [slowVoter], vote(['slow'], budget(4))),
  lostBudget(
    'so does a voter under an outer budget',
    [slowVoter, { name: 'shop', skills: { take: caught(vote(['slow'])) } }],
    hire(['take'], budget(4)),
  ),
  {
    name: 'submitted work outlives a requester with a budget',
    agents: [
      { name: 'pricer', on: 0, skills: { price: think(2) } },
      { name: 'clerk', on: 0, skills: { file: inTurn(sleep(9), think(2), call('price')) } },
      { name: 'shop', on: 0, skills: { take: submit('file') } },
      { name: 'boss', on: 2, start: inTurn(sleep(3), hire(['take'], budget(9))) },
    ],
    script: inTurn(sleep(8), onMachine('crash', 2), sleep(120)),
    check: (played) => expect(played.answered).toBe(4),
  },
  {
    name: 'a lost worker is named in the bill, and its part gets a warning',
    agents: [
      { name: 'best', on: 2, confidence: 0.9, skills: { take: sleep(100) } },
      { name: 'next', skills: { take: idle } },
    ],
    script: all(hire(['take']), inTurn(sleep(2), onMachine('crash', 2))),
    check(played) {
      expect(played.logs).toContain('user: hired next; billed 0; unknown best');
      expect(played.warnings).toEqual(warningOf('may have run twice'));
    },
  },
];

const lead = (run: Step): AgentRow => ({ name: 'boss', on: [1, 2], skills: { run } });
const moves = { crash: crashReplica('boss'), upgrade: upgrade('boss') };
const whileRunning = (seconds: number, move: Step) =>
  all(call('run', { key: 'a', seconds: 900 }), inTurn(sleep(seconds), move));

function keyedBudget(name: string, calls: number, move: Step, request: Step): Row {
  return {
    name,
    agents: [{ name: 'writer', on: 0, skills: { draft: think(20, 4) } }, lead(caught(request))],
    script: whileRunning(10, move),
    check(played) {
      expect(played.asked).toBe(Math.min(calls, 20));
      expect(played.logs).toContainEqual(expect.stringContaining(`billed ${played.asked}`));
    },
  };
}

const keyedPart = (calls: number) => hire(['draft'], { ...long, key: 'd', ...budget(calls) });

function tenParts(name: string, move: Step, check: Row['check']): Row {
  return {
    name,
    agents: [
      { name: 'shop', on: 0, skills: { take: think(1, 5), audit: sleep(100) } },
      lead(hire([...times(9, (): SkillName => 'take'), 'audit'], { ...long, logsParts: true })),
    ],
    script: whileRunning(20, move),
    check(played) {
      expect([countOf(played, 'take begins'), countOf(played, 'is done')]).toEqual([9, 10]);
      expect(new Set(played.ids).size).toBe(10);
      check(played);
    },
  };
}

const runMoves: readonly Row[] = [
  {
    name: 'a broadcast does not wait for a replica that is retiring',
    agents: [{ name: 'shop', on: [1], skills: { take: sleep(100) }, offer: idle }],
    script: all(
      call('take', { seconds: 200 }),
      inTurn(sleep(1), upgrade('shop')),
      inTurn(sleep(10), broadcast(150), log('has its offers')),
    ),
    check: ({ logs }) =>
      expect(logs.indexOf('user: has its offers')).toBeLessThan(logs.indexOf('shop: take ends')),
  },
  {
    name: 'a part that waits for a lost budget frees its place for the next attempt',
    agents: [
      { name: 'shop', on: 0, concurrency: 1, skills: { take: think(4, 4) } },
      { ...lead(caught(hire(['take'], { seconds: 100, ...budget(20) }))), on: [1] },
    ],
    script: whileRunning(6, inTurn(onMachine('crash', 1), sleep(5), onMachine('restart', 1))),
    check: (played) => expect(played.logs).toContainEqual(expect.stringContaining('boss: hired shop')),
  },
  tenParts('after a crash, only the open part repeats, under its id', moves.crash, (played) => {
    expect(countOf(played, 'audit begins')).toBe(2);
    expect(played.logs).toContain('boss: hired shop; billed 9; unknown boss');
    expect(played.warnings).toEqual(warningOf('may run twice'));
  }),
  tenParts('an upgrade repeats no part', moves.upgrade, (played) => {
    expect(countOf(played, 'audit begins')).toBe(1);
    expect(played.logs).toContain('boss: hired shop; billed 9');
  }),
  {
    name: 'a run that is replayed gets its parts again, and repeats none of their steps',
    agents: [
      { name: 'shop', on: 0, skills: { take: sleep(1) } },
      lead(inTurn(hire(['take', 'take', 'take'], { logsParts: true }), call('audit', long))),
      { name: 'auditor', on: 0, skills: { audit: sleep(30) } },
    ],
    script: whileRunning(10, moves.crash),
    check(played) {
      expect([countOf(played, 'take begins'), countOf(played, 'is done')]).toEqual([3, 3]);
      expect([countOf(played, 'is heard'), countOf(played, 'run ends')]).toEqual([6, 1]);
    },
  },
  {
    name: 'the budget moves along when no part has finished',
    agents: [
      { name: 'shop', on: 0, skills: { take: think(40, 2) } },
      lead(caught(hire(['take'], { ...long, ...budget(20) }))),
    ],
    script: inTurn(whileRunning(31, moves.crash), sleep(100)),
    check: (played) => expect(played.asked).toBe(20),
  },
  {
    name: 'a large budget is not exceeded either',
    agents: [
      { name: 'shop', on: 0, skills: { take: think(400, 0.1) } },
      lead(caught(hire(['take'], { ...long, ...budget(200) }))),
    ],
    script: inTurn(whileRunning(11, moves.crash), sleep(60)),
    check({ asked }) {
      expect(asked).toBeGreaterThanOrEqual(196);
      expect(asked).toBeLessThanOrEqual(200);
    },
  },
  keyedBudget('a part with a key keeps its budget through a crash', 8, moves.crash, keyedPart(8)),
  keyedBudget('it finishes within a sufficient one', 20, moves.crash, keyedPart(20)),
  keyedBudget('it does so through an upgrade', 20, moves.upgrade, keyedPart(20)),
  keyedBudget(
    'so does a call with a key',
    8,
    moves.crash,
    call('draft', { ...long, key: 'd', ...budget(8) }),
  ),
];

function lostWinner(name: string, rival: number | null, after: Step, check: Row['check']): Row {
  const skills = { draft: think(3, 5) };
  return {
    name,
    agents: [
      { name: 'lawyer', on: [2], confidence: 0.9, skills },
      { name: 'poet', confidence: rival, skills },
    ],
    script: all(
      caught(hire(['draft'], { key: 'd', seconds: 200 })),
      inTurn(sleep(8), onMachine('crash', 2), after),
    ),
    check,
  };
}

const partsWithKeys: readonly Row[] = [
  {
    name: 'the best bidder gets a part with a key, and its other replica resumes it',
    agents: [
      { name: 'lawyer', on: [1, 2], confidence: 0.9, skills: { draft: think(4, 5) } },
      { name: 'poet', on: 0, confidence: 0.5, skills: { draft: think(4, 5) } },
    ],
    script: all(hire(['draft'], { key: 'd', ...long }), inTurn(sleep(12), crashReplica('lawyer'))),
    check(played) {
      expect([countOf(played, 'lawyer: draft begins'), countOf(played, 'poet: draft begins')]).toEqual([
        2, 0,
      ]);
      expect([played.asked, countOf(played, 'lawyer: draft ends')]).toEqual([5, 1]);
    },
  },
  lostWinner('an agent that has declined never gets it', null, idle, (played) => {
    expect(played.logs).not.toContain('poet: draft begins');
    expect(played.logs.at(-1)).toMatch(/^user: AMP-1407/);
  }),
  lostWinner('it awaits its winner’s return', null, inTurn(sleep(50), onMachine('restart', 2)), (played) =>
    expect([played.asked, countOf(played, 'lawyer: draft ends')]).toEqual([4, 1]),
  ),
  lostWinner('another bidder starts afresh if no replica is left', 0.4, idle, (played) => {
    expect([played.asked, countOf(played, 'poet: draft ends')]).toEqual([5, 1]);
    expect(played.warnings).toEqual(warningOf('lawyer had no replica left'));
  }),
  {
    name: 'a part with a key that throws is not repeated',
    agents: times(3, (at) => ({ name: `poet${at}`, skills: { draft: fail() } })),
    script: caught(hire(['draft'], { key: 'd' })),
    check: (played) => expect(countOf(played, 'draft begins')).toBe(1),
  },
  {
    name: 'a part with state and no key fails with AMP-1407',
    agents: [{ name: 'poet', skills: { draft: idle } }],
    script: caught(hire(['draft'])),
    check: ({ logs }) => expect(logs).toEqual(['user: AMP-1407']),
  },
];

const levels = ['lead', 'take', 'price', 'audit'] as const;

const budgetsAndAttempts: readonly Row[] = [
  {
    name: 'a worker without an LLM takes over when the budget is spent',
    agents: [
      ...times(2, (at) => ({ name: `clever${at}`, confidence: 0.9, skills: { take: think(9) } })),
      { name: 'rules', confidence: 0.3, skills: { take: idle } },
    ],
    script: hire(['take'], budget(3)),
    check: hasLogs('user: hired rules; billed 3'),
  },
  {
    name: 'a call has a budget and a bill, also for nested work',
    agents: [
      { name: 'pricer', skills: { price: think(3) } },
      { name: 'shop', on: 2, skills: { take: inTurn(think(1), hire(['price'])) } },
    ],
    script: inTurn(call('take', budget(9)), caught(call('take', budget(2)))),
    check: ({ logs }) =>
      expect(logs.filter((line) => line.startsWith('user'))).toEqual([
        'user: called; billed 4',
        'user: called; billed 2',
        'user: AMP-1407; billed 2',
      ]),
  },
  {
    name: 'a vote has a budget',
    agents: times(3, (at) => ({ name: `voter${at}`, ballot: caught(think(3)) })),
    script: vote(['voter0', 'voter1', 'voter2'], { ...budget(4), seconds: 20 }),
    check: (played) => expect([played.asked, played.logs.at(-1)]).toEqual([4, 'user: yes; billed 4']),
  },
  {
    name: 'the eighth bidder has the stock',
    agents: times(8, (at) => ({
      name: `shop${at}`,
      confidence: 0.9 - at / 10,
      skills: { take: at < 7 ? fail() : idle },
    })),
    script: hire(['take']),
    check: hasLogs('user: hired shop7'),
  },
  {
    name: 'the third lead needs no broken supplier',
    agents: [
      { name: 'pricer', skills: { price: fail() } },
      ...times(3, (at) => ({
        name: `boss${at}`,
        confidence: 0.9 - at / 4,
        skills: { lead: at < 2 ? hire(['price']) : idle },
      })),
    ],
    script: hire(['lead']),
    check: hasLogs('user: hired boss2'),
  },
  {
    name: '`attempts` limits the runs of a part',
    agents: times(4, (at) => ({ name: `shop${at}`, skills: { take: fail() } })),
    script: caught(hire(['take'], { attempts: 2 })),
    check: (played) => expect(countOf(played, 'take begins')).toBe(2),
  },
  {
    name: 'retries do not multiply over four levels of five bidders',
    agents: levels.flatMap((skill, level) => {
      const next = levels[level + 1];
      const handler = next === undefined ? fail(0) : inTurn(caught(hire([next])), fail(0));
      return times(5, (at) => ({ name: `${skill}${at}`, on: 0, skills: { [skill]: handler } }));
    }),
    script: caught(hire(['lead'])),
    check: (played) => expect(countOf(played, 'begins')).toBe(52),
  },
];

export const rows: readonly Row[] = [
  ...handlerEnds,
  ...requesterHasEnough,
  ...requesterLeaves,
  ...requesterIsLost,
  ...runMoves,
  ...partsWithKeys,
  ...budgetsAndAttempts,
  ...checkRows,
  ...rateRows,
];
