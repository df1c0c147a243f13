/** Questions in trees of work. */
import { expect } from 'vitest';
import {
  type AgentRow,
  after,
  all,
  ask,
  type CallTerms,
  call,
  caught,
  hire,
  inTurn,
  log,
  type Played,
  type Row,
  type SkillName,
  type Step,
  say,
  sleep,
  think,
  times,
} from './steps.ts';

const hour = 3_600;
const key = 'k';
const booker: AgentRow = { name: 'booker', skills: { book: ask() } };
const host: AgentRow = { name: 'host', on: 0, skills: { stay: ask() } };
const lead = (step: Step): AgentRow => ({ name: 'lead', on: 0, skills: { front: step } });
const request = (skill: SkillName, terms?: CallTerms) =>
  caught(call(skill, { listener: 'person', ...terms }));
/** The fault happens while the first question is open. */
const during = (script: Step, ...fault: Step[]) => all(script, after(10, ...fault));

const isAnswered =
  (result = '12A', person: Partial<Played['person']> = { asked: 1 }) =>
  (played: Played) =>
    expect(played).toMatchObject({ result, person });

function failsWithin(secondsMin: number, secondsMax: number, person: Partial<Played['person']> = {}) {
  return (played: Played) => {
    expect(played).toMatchObject({ result: expect.stringMatching(/^failed/), person });
    expect(played.seconds).toBeGreaterThanOrEqual(secondsMin);
    expect(played.seconds).toBeLessThanOrEqual(secondsMax);
  };
}

const trees: readonly Row[] = [
  {
    name: 'a question passes two skills without state',
    agents: [lead(call('plan')), { name: 'planner', on: 2, skills: { plan: call('book') } }, booker],
    script: request('front'),
    check: isAnswered(),
  },
  {
    name: 'a durable run asks below a skill without state',
    agents: [lead(call('stay', { key })), host],
    script: request('front'),
    check: isAnswered(),
  },
  {
    name: 'a part asks below a durable run',
    agents: [{ name: 'lead', skills: { desk: hire(['book']) } }, booker],
    script: request('desk', { key }),
    check: isAnswered(),
  },
  {
    name: 'a part with a key asks',
    agents: [{ name: 'lead', skills: { desk: hire(['stay'], { key }) } }, host],
    script: request('desk', { key }),
    check: isAnswered(),
  },
  {
    name: 'the attempts at one part share an answer',
    agents: [
      lead(hire(['book'], { check: { op: 'input' } })),
      ...['x', 'y', 'z'].map((name, at) => ({
        name,
        confidence: 0.9 - 0.3 * at,
        skills: { book: inTurn(ask(), say(name)) },
      })),
    ],
    script: request('front'),
    check: isAnswered('12A z'),
  },
  {
    name: 'a check asks',
    agents: [
      lead(hire(['book'], { check: ask('Is it good?') })),
      { name: 'booker', skills: { book: say('draft') } },
    ],
    person: { seconds: 300, answers: ['z'] },
    script: request('front'),
    check: isAnswered('draft'),
  },
  {
    name: 'twenty parts ask the same words at once, at a worker with one place',
    agents: [lead(hire(times(20, () => 'book'))), { ...booker, concurrency: 1 }],
    person: { seconds: 300, answers: times(20, (at) => `s${at}`) },
    script: request('front'),
    check({ result, person }) {
      expect(new Set(result.split(',')).size).toBe(20);
      expect(person.openMax).toBe(20);
    },
  },
  {
    name: 'one yes does not pay twice',
    agents: [
      lead(inTurn(call('book'), call('book'))),
      { name: 'booker', skills: { book: inTurn(ask('Pay?'), ask('Pay?')) } },
    ],
    person: { seconds: 1, answers: ['a', 'b', 'c', 'd'] },
    script: request('front'),
    check: isAnswered('a b c d', { asked: 4 }),
  },
  {
    name: 'a lead answers one question, and passes the other on',
    agents: [
      lead(hire(['plan', 'book'], { listener: 'lead' })),
      { name: 'planner', skills: { plan: ask('Which city?') } },
      booker,
    ],
    script: request('front'),
    check: isAnswered('ok,12A'),
  },
  {
    name: 'without a listener, the asker goes on at once, and warns',
    agents: [lead(call('book')), booker],
    script: call('front'),
    check: (played) =>
      expect(played).toMatchObject({
        result: 'none',
        seconds: 0,
        warnings: [expect.stringContaining('no caller')],
      }),
  },
  {
    name: 'a bid, an offer and a submitted call have no listener',
    agents: [
      lead(inTurn({ op: 'broadcast' }, call('stay', { key, via: 'submit' }), hire(['book']))),
      {
        name: 'booker',
        skills: { book: say('done'), stay: log('submit', ask()) },
        bid: log('bid', ask()),
        offer: log('offer', ask()),
      },
    ],
    script: request('front'),
    check({ logs, person }) {
      expect(logs.toSorted()).toEqual(['bid: none', 'offer: none', 'submit: none']);
      expect(person.asked).toBe(0);
    },
  },
  {
    name: 'an answer that does not fit is asked for again',
    agents: [{ name: 'booker', skills: { book: ask('Bags?', { isNumber: true }) } }],
    person: { seconds: 1, answers: ['two', 2] },
    script: request('book'),
    check(played) {
      isAnswered('2', { asked: 2 })(played);
      expect(played.logs).toEqual([expect.stringMatching(/^refusal: The answer/)]);
    },
  },
  {
    name: 'the third answer that does not fit fails the call',
    agents: [{ name: 'booker', skills: { book: ask('Bags?', { isNumber: true }) } }],
    person: { seconds: 1, answers: ['two'] },
    script: request('book'),
    check: failsWithin(3, 4, { asked: 3 }),
  },
  {
    name: 'a budget holds across a question',
    agents: [
      { name: 'lead', skills: { desk: call('plan') } },
      { name: 'planner', on: 2, skills: { plan: call('stay', { key }) } },
      { name: 'host', on: 0, skills: { stay: inTurn(ask(), think(30)) } },
    ],
    script: request('desk', { key, budget: { calls: 5 } }),
    check: (played) =>
      expect(played).toMatchObject({ llmCalls: 5, result: expect.stringContaining('used up') }),
  },
];

const faults: readonly Row[] = [
  {
    name: 'the next bidder gets the answer when the machine of an asking part crashes',
    agents: [
      lead(hire(['book'])),
      { ...booker, confidence: 0.9 },
      { ...booker, name: 'other', on: 2, confidence: 0.5 },
    ],
    script: during(request('front'), { op: 'crash', machine: 1 }),
    check: isAnswered('12A', { openMax: 1 }),
  },
  {
    name: 'a cancellation withdraws the question, and the asker does not go on',
    agents: [
      lead(call('plan')),
      { name: 'planner', on: 2, skills: { plan: call('book') } },
      { name: 'booker', skills: { book: log('went on', ask()) } },
    ],
    script: inTurn({ op: 'stop', seconds: 10, of: [call('front', { listener: 'person' })] }, sleep(600)),
    check: (played) =>
      expect(played).toMatchObject({ result: 'stopped', logs: [], person: { withdrawn: 1 } }),
  },
  {
    name: 'an asker whose listener has crashed holds no place, and gets no default',
    agents: [
      { name: 'page', on: 2, start: caught(call('book', { listener: 'person', seconds: 600 })) },
      { name: 'booker', concurrency: 1, skills: { book: log('went on', ask()), plan: say('free') } },
    ],
    person: { seconds: 9 * hour },
    script: after(10, { op: 'crash', machine: 2 }, call('plan'), sleep(660)),
    check: (played) => expect(played).toMatchObject({ result: 'free', logs: [], person: { asked: 1 } }),
  },
  {
    name: 'a call that moves from a crashed middle agent books once',
    agents: [
      ...[1, 2].map((on) => ({ name: `planner${on}`, on, skills: { plan: call('book') } })),
      { name: 'booker', on: 0, skills: { book: log('booked', ask()) } },
    ],
    script: inTurn(during(request('plan'), { op: 'crashFirst', name: 'planner' }), sleep(600)),
    check: (played) =>
      expect(played).toMatchObject({ result: '12A', logs: ['booked: 12A'], person: { withdrawn: 1 } }),
  },
  {
    name: 'a question survives the crash of a durable middle agent',
    agents: [{ name: 'lead', on: [1, 2], skills: { desk: call('stay', { key }) } }, host],
    script: during(request('desk', { key }), { op: 'crashReplicas', name: 'lead' }),
    check: isAnswered(),
  },
  {
    name: 'a question survives the crash of a durable lead that listens',
    agents: [{ name: 'lead', on: [1, 2], skills: { desk: call('stay', { key, listener: 'lead' }) } }, host],
    script: during(request('desk', { key }), { op: 'crashReplicas', name: 'lead' }),
    check: isAnswered('12A', { openMax: 1 }),
  },
  {
    name: 'a durable asker that crashes repeats neither an answer nor an LLM call',
    agents: [{ name: 'host', on: [1, 2], skills: { stay: inTurn(think(1), ask('Meal?'), ask()) } }],
    person: { seconds: 60, answers: ['soup', '12A', 'again'] },
    script: during(request('stay', { key }), sleep(60), { op: 'crashReplicas', name: 'host' }),
    check: (played) => expect(played).toMatchObject({ result: 'soup 12A', llmCalls: 1 }),
  },
  {
    name: 'a question survives the upgrade of a middle agent',
    agents: [
      { name: 'planner', on: [1, 2], skills: { plan: call('book') } },
      { ...booker, on: 0 },
    ],
    script: during(request('plan'), { op: 'upgrade', name: 'planner' }),
    check: isAnswered('12A', { openMax: 1 }),
  },
  {
    name: 'a question returns after a partition of 20 s',
    agents: [booker],
    person: { seconds: 60 },
    script: during(request('book'), { op: 'cut', machine: 1 }, sleep(20), { op: 'heal' }),
    check: isAnswered('12A', { openMax: 1 }),
  },
  {
    name: 'a first caller that restarts and repeats its idempotency key is asked again',
    agents: [
      host,
      {
        name: 'page',
        on: 2,
        start: caught(log('got', call('stay', { key, idempotencyKey: 'm', listener: 'person' }))),
      },
    ],
    person: { seconds: 60 },
    script: after(10, { op: 'crash', machine: 2 }, sleep(120), { op: 'restart', machine: 2 }, sleep(120)),
    check: ({ logs }) => expect(logs).toEqual(['got: 12A']),
  },
];

const deadlines: readonly Row[] = [
  {
    name: 'a middle agent’s written timeout does not move',
    agents: [lead(call('book', { seconds: 30 })), booker],
    script: request('front'),
    check: failsWithin(30, 30, { withdrawn: 1 }),
  },
  {
    name: 'a bidder’s promised time does not move',
    agents: [lead(hire(['book'])), { ...booker, promisedSeconds: 10 }],
    script: request('front'),
    check: failsWithin(10, 75, { withdrawn: 1 }),
  },
  {
    name: 'a question’s own timeout gives no answer, and withdraws it',
    agents: [
      lead(call('book')),
      { name: 'booker', skills: { book: inTurn(ask('Which seat?', { seconds: 20 }), sleep(5)) } },
    ],
    script: request('front'),
    check: isAnswered('none', { withdrawn: 1 }),
  },
  {
    name: 'a coalition without a willing bidder fails at once',
    agents: [lead(hire(['book'])), { ...booker, confidence: null }],
    script: request('front'),
    check: failsWithin(0, 3),
  },
  {
    name: 'a call whose only worker has crashed fails within its minute',
    agents: [lead(call('book')), { name: 'booker', skills: { book: sleep(9 * hour) } }],
    script: during(request('front'), { op: 'crash', machine: 1 }),
    check: failsWithin(10, 61),
  },
  {
    name: 'a worker that hangs without a question fails after a minute',
    agents: [lead(call('book')), { name: 'booker', skills: { book: sleep(9 * hour) } }],
    script: request('front'),
    check: failsWithin(60, 61),
  },
  {
    name: 'a call with a key that hangs without a question fails after a minute, and frees its key',
    agents: [
      { name: 'host', skills: { stay: call('book', { seconds: hour }) } },
      { name: 'booker', on: 2, skills: { book: log('went on', sleep(90)) } },
    ],
    script: inTurn(request('stay', { key }), sleep(60)),
    check(played) {
      failsWithin(120, 121)(played);
      expect(played.logs).toEqual([]);
    },
  },
  {
    name: 'a part that hangs fails a minute after the answer to another part',
    agents: [
      lead(hire(['book', 'plan'])),
      booker,
      { name: 'planner', on: 2, skills: { plan: sleep(9 * hour) } },
    ],
    script: request('front'),
    check: failsWithin(300, 380),
  },
  {
    name: 'a request whose question nobody answers fails after an hour',
    agents: [lead(hire(['book'])), booker],
    person: { seconds: 9 * hour },
    script: request('front'),
    check: failsWithin(hour, hour, { withdrawn: 1 }),
  },
  {
    name: 'with written timeouts, an answer may take longer than an hour',
    agents: [{ name: 'lead', skills: { desk: call('stay', { key, seconds: 4 * hour }) } }, host],
    person: { seconds: 1.1 * hour },
    script: request('desk', { key, seconds: 4 * hour }),
    check: isAnswered(),
  },
];

export const questionRows = [...trees, ...faults, ...deadlines];
