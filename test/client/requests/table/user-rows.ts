/** The end user on every path, and behind shared queues. */
import { expect } from 'vitest';
import {
  type AgentRow,
  after,
  all,
  as,
  background,
  call,
  caught,
  hire,
  inTurn,
  log,
  type Row,
  type Step,
  say,
  sleep,
  think,
  times,
  user,
} from './steps.ts';

const key = 'k';
const ada = { user: 'ada' };
const records: AgentRow = { name: 'records', skills: { who: log('ran', user) } };
const quietRecords: AgentRow = { name: 'records', skills: { who: user } };
const other: AgentRow = { name: 'other', on: 2 };
const refused = expect.stringMatching(/failed: .*`user`/);
const queued = (isScoped: boolean, ...of: Step[]): Step => ({ op: 'queue', isScoped, of });
const longState = `v=${'x'.repeat(250)},w=${'y'.repeat(250)}`;

const everyPath = inTurn(
  { op: 'undo', name: 'hold', of: [log('undo', call('who'))] },
  log('call', call('who')),
  log('mail', call('who', { via: 'mail' })),
  log('span', call('who', { via: 'span', tracestate: longState })),
  log('tool', call('who', { via: 'tool' })),
  log('stream', call('items', { via: 'stream' })),
  call('notes', { key, input: 'key' }),
  call('notes', { key, input: 'submit', via: 'submit' }),
  log('part', hire(['who'], { check: inTurn(log('check', call('who')), say('z')) })),
  hire(['notes'], { key }),
  { op: 'throw' },
);

/** A hundred users call at once, and each handler's call waits in one queue. */
function behindQueue(isScoped: boolean, via?: 'tool'): Pick<Row, 'agents' | 'script'> {
  const job = queued(isScoped, sleep(0.1), caught(call('who', via && { via })));
  return {
    agents: [quietRecords, { name: 'desk', on: 2, skills: { wide: inTurn(job, sleep(1)) } }],
    script: all(...times(100, (at) => log(`u${at}`, call('wide', { user: `u${at}` })))),
  };
}

export const userRows: readonly Row[] = [
  {
    name: 'the user travels on eleven paths, after a suspension',
    agents: [
      quietRecords,
      { name: 'notary', on: 2, skills: { notes: log('keyed', inTurn({ op: 'input' }, user)), items: user } },
      { name: 'desk', on: 0, skills: { desk: after(120, everyPath) } },
    ],
    script: inTurn(caught(call('desk', { key, input: 'part', ...ada })), sleep(10)),
    check({ logs }) {
      const direct = ['undo', 'call', 'mail', 'span', 'tool', 'stream', 'part', 'check'].map(
        (path) => `${path}: ada`,
      );
      const keyed = ['key', 'submit', 'part'].map((path) => `keyed: ${path} ada`);
      expect(new Set(logs)).toEqual(new Set([...direct, ...keyed]));
    },
  },
  {
    name: 'a skill with usersFrom refuses a request without a user',
    agents: [records],
    script: caught(call('who')),
    check: (played) => expect(played).toMatchObject({ result: refused, logs: [] }),
  },
  {
    name: 'it refuses a user whom another program has named, also through an open skill',
    agents: [records, other, { name: 'planner', on: 0, skills: { plan: call('who') } }],
    script: as('other', log('direct', caught(call('who', ada))), log('through', caught(call('plan', ada)))),
    check: ({ logs }) => expect(logs).toEqual([refused, refused]),
  },
  {
    name: 'a middle agent cannot change the user',
    agents: [records, { name: 'planner', on: 0, skills: { plan: call('who', { user: 'bob' }) } }],
    script: caught(call('plan', ada)),
    check: (played) => expect(played).toMatchObject({ result: refused, logs: [] }),
  },
  {
    name: 'a header cannot name a user',
    agents: [records],
    script: caught(call('who', { via: 'span', tracestate: 'ampmesh-for=bob////' })),
    check: (played) => expect(played).toMatchObject({ result: refused, logs: [] }),
  },
  {
    name: 'bids, offers, ballots and topics have no user',
    agents: [
      records,
      {
        name: 'voter',
        on: 2,
        skills: { plan: say('done') },
        bid: log('bid', caught(call('who'))),
        offer: log('offer', caught(call('who'))),
        ballot: log('ballot', caught(call('who'))),
        topic: log('topic', caught(call('who'))),
      },
      {
        name: 'desk',
        on: 0,
        skills: { front: inTurn({ op: 'broadcast' }, { op: 'vote' }, { op: 'publish' }, hire(['plan'])) },
      },
    ],
    script: call('front', ada),
    check: ({ logs }) => expect(logs).toEqual(times(4, () => refused)),
  },
  {
    name: 'two users with the same key and idempotency key have two states',
    agents: [{ name: 'notary', skills: { notes: { op: 'append' } } }],
    script: inTurn(
      call('notes', { user: 'ada', key, input: 'A', idempotencyKey: '1' }),
      call('notes', { user: 'bob', key, input: 'B', idempotencyKey: '1' }),
      call('notes', { user: 'bob', key: `ada/${key}`, input: 'b' }),
      call('notes', { user: 'ada', key, input: 'a' }),
    ),
    check: ({ result }) => expect(result).toBe('A B b Aa'),
  },
  {
    name: 'another program gets no stored result of a user through an open skill',
    agents: [
      other,
      { name: 'notary', skills: { notes: user } },
      { name: 'planner', skills: { plan: call('notes', { key, idempotencyKey: 'm' }) } },
    ],
    script: inTurn(log('own', call('plan', ada)), log('other', as('other', caught(call('plan', ada))))),
    check: ({ logs }) => expect(logs).toEqual(['own: ada', refused]),
  },
  ...([undefined, 'tool'] as const).flatMap((via): Row[] => [
    {
      name: `with its scope, each ${via ?? 'call'} behind a shared queue has its own user`,
      ...behindQueue(true, via),
      check: ({ logs }) => expect(new Set(logs)).toEqual(new Set(times(100, (at) => `u${at}: u${at}`))),
    },
    {
      name: `without its scope, a ${via ?? 'call'} behind a shared queue has its own user or none`,
      ...behindQueue(false, via),
      check({ logs, warnings }) {
        expect(
          logs.filter((line) => !/^(u\d+): (\1$|.*has none|.*belongs to one request)/.test(line)),
        ).toEqual([]);
        expect(logs).toHaveLength(100);
        expect([...warnings, ...logs]).toContainEqual(
          expect.stringMatching(/lost its user|belongs to one request/),
        );
      },
    },
  ]),
  ...[true, false].map(
    (isScoped): Row => ({
      name: `the background work of a finished handler acts for nobody else (${isScoped ? 'with' : 'without'} its scope)`,
      agents: [
        quietRecords,
        {
          name: 'desk',
          on: 2,
          skills: {
            front: inTurn(queued(isScoped, sleep(5)), sleep(5)),
            plan: background(queued(isScoped, log('late', caught(call('who'))))),
          },
        },
      ],
      script: all(call('front', { user: 'bob' }), after(1, call('plan', ada))),
      check: ({ logs }) =>
        expect(logs).toEqual([
          expect.stringMatching(isScoped ? /failed: .*`user`/ : /failed: .*(`user`|one request)/),
        ]),
    }),
  ),
  {
    name: 'a queue that calls as the agent itself acts for nobody',
    agents: [
      quietRecords,
      {
        name: 'desk',
        on: 2,
        skills: { front: inTurn(queued(false, sleep(0.5), as('desk', caught(call('who')))), sleep(2)) },
      },
    ],
    script: all(log('ada', call('front', ada)), log('bob', call('front', { user: 'bob' }))),
    check: ({ logs }) => expect(logs).toEqual([refused, refused]),
  },
  {
    name: 'a handler’s tracestate has neither the user nor the listener, and an open skill sees no user',
    agents: [{ name: 'desk', skills: { front: inTurn({ op: 'tracestate' }, user) } }],
    script: call('front', { ...ada, listener: 'person', via: 'span', tracestate: 'vendor=1' }),
    check: ({ result }) => expect(result).toBe('vendor=1 none'),
  },
  {
    name: 'a skill with state gives each user a daily budget',
    agents: [
      { name: 'planner', on: 0, skills: { plan: think(4) } },
      { name: 'gate', on: [1, 2], skills: { notes: { op: 'spendDaily' } } },
    ],
    script: all(
      ...['ada', 'bob'].flatMap((name) => times(5, () => call('notes', { user: name, key: '2027-01-04' }))),
    ),
    check: ({ llmCalls }) => expect(llmCalls).toBe(20),
  },
];
