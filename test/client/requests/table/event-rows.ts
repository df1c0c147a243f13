/** The events of nested work. */
import { expect } from 'vitest';
import {
  after,
  all,
  call,
  hire,
  inTurn,
  log,
  type Played,
  partial,
  type Row,
  say,
  sleep,
  think,
  times,
  user,
} from './steps.ts';

const events = 'user';

/** Writes each run in brackets, with its texts. */
function outline(list: Played['events'][string] = []): string {
  const words = list.map(({ type, name, delta, metadata }) => {
    if (type === 'SUBAGENT_STARTED') return `[${name}${metadata ? ' again' : ''}`;
    if (type === 'TEXT_MESSAGE_END') return metadata ? 'void' : '';
    return delta ?? { SUBAGENT_FINISHED: ']', SUBAGENT_ERROR: 'failed]' }[String(type)] ?? '';
  });
  return words.filter(Boolean).join(' ');
}

const shows = (wanted: string | RegExp) => (played: Played) =>
  expect(outline(played.events.user)).toMatch(wanted);

export const eventRows: readonly Row[] = [
  {
    name: 'each nested run names its parent, and its text arrives in pieces',
    agents: [
      { name: 'lead', on: 2, skills: { front: call('book') } },
      {
        name: 'booker',
        skills: { book: inTurn(partial('one'), after(1, partial('one two')), after(1, partial('three'))) },
      },
    ],
    script: call('front', { events }),
    check(played) {
      shows(/^\[lead \[booker one {2}two void three \] \]$/)(played);
      const [lead, booker] = played.events.user!;
      expect(booker!.parentSubagentRunId).toBe(lead!.subagentRunId);
    },
  },
  {
    name: 'a lead that takes events passes them on',
    agents: [
      { name: 'lead', on: 2, skills: { front: call('book', { events: 'lead' }) } },
      { name: 'booker', skills: { book: partial('hello') } },
    ],
    script: call('front', { events }),
    check(played) {
      expect(outline(played.events.lead)).toBe('[booker hello ]');
      expect(outline(played.events.user)).toBe('[lead [booker hello ] ]');
    },
  },
  {
    name: 'a hundred users at once get only their own events',
    agents: [
      { name: 'planner', on: 2, skills: { plan: inTurn(think(1), call('who')) } },
      { name: 'records', skills: { who: inTurn(partial('found'), user) } },
    ],
    script: all(...times(100, (at) => log(`u${at}`, call('plan', { user: `u${at}`, events: `u${at}` })))),
    check({ logs, events: byUser }) {
      expect(new Set(logs)).toEqual(new Set(times(100, (at) => `u${at}: u${at}`)));
      expect(Object.values(byUser).map(outline)).toEqual(times(100, () => '[planner [records found ] ]'));
    },
  },
  {
    name: 'another attempt at a part replaces one that has failed or was refused',
    agents: [
      { name: 'lead', on: 0, skills: { front: hire(['book'], { check: { op: 'input' } }) } },
      { name: 'x', confidence: 0.9, skills: { book: inTurn(partial('x'), sleep(1), { op: 'throw' }) } },
      { name: 'y', confidence: 0.6, skills: { book: inTurn(partial('y'), sleep(1), say('y')) } },
      { name: 'z', confidence: 0.3, skills: { book: inTurn(partial('z'), sleep(1), say('z')) } },
    ],
    script: call('front', { events }),
    check: shows('[lead [x x void failed] [y again y ] [z again z ] ]'),
  },
  {
    name: 'a durable run that crashes voids its text, and stays one run',
    agents: [{ name: 'host', on: [1], skills: { stay: inTurn(partial('text'), sleep(5)) } }],
    script: all(call('stay', { key: 'k', events }), after(2, { op: 'crashReplicas', name: 'host' })),
    check: shows(/^\[host text void text \]$/),
  },
  {
    name: 'a call that moves from a crashed machine replaces its first attempt',
    agents: [1, 2].map((on) => ({
      name: `booker${on}`,
      on,
      skills: { book: inTurn(partial('text'), sleep(5)) },
    })),
    script: all(call('book', { events }), after(2, { op: 'crashFirst', name: 'booker' })),
    check: shows(/^\[booker\d text void failed\] \[booker\d again text \]$/),
  },
  {
    name: 'a listener that has crashed does not slow the work',
    agents: [
      {
        name: 'page',
        on: 2,
        start: { op: 'catch', of: [call('stay', { key: 'k', idempotencyKey: 'm', events })] },
      },
      {
        name: 'host',
        skills: { stay: log('done', ...times(30, (at) => after(0.5, partial('x'.repeat(at + 1))))) },
      },
    ],
    script: after(3, { op: 'crash', machine: 2 }, sleep(12)),
    check: ({ logs }) => expect(logs).toEqual(['done: ']),
  },
];
