import { describe, expect, test, vi } from 'vitest';
import { pass, useFakeTime } from '../../test/harness/fake-time.ts';
import { askLeader, openMemoryRows } from '../../test/harness/memory-ledgers.ts';
import type { Slice } from '../budget/slices.ts';
import { leaseForTask, runAboutSpending } from './ledgers.ts';
import type { QueueCall } from './queue-call.ts';
import { QueueRows } from './queue-rows.ts';
import { QueueStateMachine } from './queue-state.ts';
import { queueLimits } from './requests.ts';
import type { StoredUsage } from './stored-usage.ts';

useFakeTime();

const dayMs = 86_400_000;
const tokens = (amount: number) => ({ tokens: amount });
const limit = tokens(1_000);
const personal = (node: string, machineOwner: string) => ({
  node,
  role: 'agent',
  isPersonal: true,
  identify: () => ({ machineOwner }),
});

describe('replicas', () => {
  const idOf = (number: number) => `01900000-0000-7000-8000-00000000000${number}`;
  const spend = (rows: ReturnType<typeof openMemoryRows>, number: number, terms: object) =>
    askLeader(rows, 'spend', { id: idOf(number), limit: { calls: 1 }, ...terms }, { identity: 'writer' })
      .items[0];

  test('a daily budget begins again on the next day, but not for a replica whose clock is behind', () => {
    const rows = openMemoryRows();
    const days = ['2027-03-01', '2027-03-01', '2027-03-02', '2027-03-01'];
    expect(days.map((period, at) => spend(rows, at, { period }))).toMatchObject(
      ['open', 'used-up', 'open', 'used-up'].map((state) => ({ state })),
    );
  });

  test('a ledger of 0.13.0 continues with what is spent and held', () => {
    const stored = {
      period: 'ever',
      spent: { calls: 3 },
      holds: { [idOf(0)]: { amount: { calls: 1 }, atMs: 0 } },
    };
    const rows = openMemoryRows(new Map([['b/ever/writer', JSON.stringify(stored)]]));
    const terms = { period: 'ever', limit: { calls: 4 } };

    expect(spend(rows, 1, terms)).toEqual({ state: 'used-up', kind: 'calls' });
    expect(spend(rows, 0, { ...terms, used: {} })).toBeUndefined();
    expect(spend(rows, 1, terms)).toMatchObject({ state: 'open' });
  });

  test('the daily budget and the one for ever are separate', () => {
    const rows = openMemoryRows();
    const periods = ['ever', '2027-03-01', '2027-03-02', 'ever'];
    expect(periods.map((period, at) => spend(rows, at, { period }))).toMatchObject(
      ['open', 'open', 'open', 'used-up'].map((state) => ({ state })),
    );
  });

  test('a refused call stores nothing, and a report has no answer', () => {
    const stored = new Map<string, string>();
    const rows = openMemoryRows(stored);
    expect(spend(rows, 0, { period: 'ever', known: { calls: 1 } })).toMatchObject({ state: 'used-up' });
    expect(stored.size).toBe(0);

    const report = { id: idOf(0), period: 'ever', used: { calls: 1 } };
    expect(askLeader(rows, 'spend', report, { identity: 'writer' }).items).toEqual([]);
  });

  test('an agent without an identity has no ledger', () => {
    expect(() => askLeader(openMemoryRows(), 'spend', { id: idOf(0), period: 'ever' })).toThrow('AMP-1505');
  });
});

describe('tasks', () => {
  function openQueue() {
    const stored = new Map<string, string>();
    const book = new QueueStateMachine('q', new QueueRows(openMemoryRows(stored), 'q'));

    function begin(id: string, owner = 'ada') {
      book.add({ id }, owner, 0);
      const { fencing } = book.claim({ worker: 'runner', name: 'runner', ticket: id }, 0)!;
      let serial = 0;

      const ask = (terms: object, agent = 'runner') =>
        leaseForTask(
          book,
          { agent } as QueueCall,
          { id, fencing, ledger: 'night', serial: ++serial, limit, ...terms },
          0,
        );
      function lease(terms: object, agent?: string): Slice {
        const answer = ask(terms, agent);
        return (answer.ok && answer.value.items[0]) as Slice;
      }
      function remove(): void {
        book.finish({ id, fencing }, 'runner', 0);
        book.rows.forget(book.find(id)!);
      }
      return { ask, lease, remove, task: book.find(id)! };
    }
    /** As the next leader reads it. */
    const readStored = (id: string) => book.rows.findStored(id);
    return {
      begin,
      readStored,
      listLedgerRows: () => [...stored.keys()].filter((key) => key.includes('ledger')),
    };
  }

  test('those of one owner share the ledger that they name', () => {
    const { begin } = openQueue();
    begin('first').lease({ used: tokens(300), uses: tokens(400) });

    expect(begin('second').lease({ spare: 1 }).ceiling).toEqual(tokens(600));
    expect(begin('third').lease({ spare: 1, ledger: 'day' }).ceiling).toEqual(limit);
    expect(begin('fourth', 'bo').lease({ spare: 1 }).ceiling).toEqual(limit);
  });

  test('only the attempt that has the task leases, and a read stores nothing', () => {
    const { begin, listLedgerRows } = openQueue();
    const { lease } = begin('first');

    expect(lease({ spare: 1 }, 'former')).toEqual({ id: 'first', refused: 'lost' });
    expect(lease({ spare: 1, fencing: 9 })).toEqual({ id: 'first', refused: 'lost' });
    expect(lease({ serial: 0 })).toMatchObject({ serial: 0 });
    expect(listLedgerRows()).toEqual([]);
    expect(lease({ leaves: true })).toMatchObject({ used: {} });
    expect(listLedgerRows()).toEqual([]);
  });

  test('what a removed task has spent and held stays counted, and the ledger goes with its last holder', () => {
    const { begin, listLedgerRows } = openQueue();
    const first = begin('first');
    const second = begin('second');
    first.lease({ used: tokens(100) });
    first.lease({ used: tokens(300), uses: tokens(400) });
    first.lease({ ledger: 'own' });
    second.lease({});

    first.remove();
    expect(second.lease({ needs: limit })).toMatchObject({ ceiling: tokens(600), state: 'last' });
    second.remove();
    expect(listLedgerRows()).toEqual([]);
  });

  test('the next leader knows how many ledgers a task has', () => {
    const { begin, readStored } = openQueue();
    const { lease } = begin('first');

    const counts = [{}, {}, { ledger: 'day' }, { ledger: 'never', leaves: true }, { leaves: true }].map(
      (terms) => {
        lease(terms);
        return readStored('first')?.ledgerCount;
      },
    );
    expect(counts).toEqual([1, 1, 2, 2, 1]);
  });

  test('a task has a limited number of ledgers, and may leave one', () => {
    const { begin, listLedgerRows } = openQueue();
    const { ask, lease, task } = begin('first');
    task.ledgerCount = queueLimits.ledgersMax - 1;

    lease({ used: tokens(300) });
    expect(ask({ ledger: 'day' })).toMatchObject({ refusal: { code: 'AMP-2005' } });
    lease({ leaves: true });
    expect(listLedgerRows()).toEqual([]);
    expect(ask({ ledger: 'day' }).ok).toBe(true);
  });
});

describe('nodes', () => {
  const shop = { payer: 'shop', period: '2027-03-01', serial: 1, limit };

  test.each([
    ['a token', {}, {}, {}, 700],
    ['a token on a personal machine', {}, {}, personal('n1', 'dana'), 700],
    ['another token', {}, { payer: 'desk' }, {}, 1_000],
    ['another day', {}, { period: '2027-03-02' }, {}, 1_000],
    ['a share of that name', { server: 'llm' }, {}, {}, 700],
    ['another share', { server: 'llm' }, { server: 'big' }, {}, 1_000],
    ['the share of another owner', { server: 'llm' }, {}, personal('n1', 'dana'), 1_000],
  ])('after one node has spent 300, a second one gets for %s', (_, first, change, caller, left) => {
    vi.setSystemTime(Date.parse(shop.period));
    const rows = openMemoryRows();
    askLeader(rows, 'serve', { ...shop, ...first, used: tokens(300) });

    const { items } = askLeader(
      rows,
      'serve',
      { ...shop, ...first, ...change, spare: 1 },
      { node: 'n1', ...caller },
    );
    expect(items).toMatchObject([{ ceiling: tokens(left) }]);
  });

  test('the machines of one person share the ledger of a share, and those of another person do not', () => {
    const rows = openMemoryRows();
    const share = { ...shop, server: 'llm' };
    askLeader(rows, 'serve', { ...share, used: tokens(300) }, personal('n1', 'dana'));

    const slices = [personal('n2', 'dana'), personal('n3', 'erik')].map(
      (caller) => askLeader(rows, 'serve', { ...share, spare: 1 }, caller).items[0],
    );
    expect(slices).toMatchObject([{ ceiling: tokens(700) }, { ceiling: limit }]);
  });

  test('a read stores nothing', () => {
    const stored = new Map<string, string>();
    askLeader(openMemoryRows(stored), 'serve', { ...shop, serial: 0 });
    expect(stored.size).toBe(0);
  });

  test('a request about a queue is left to its queue', () => {
    const call = { request: { do: 'add' }, isNodeOperator: false } as QueueCall;
    expect(runAboutSpending(openMemoryRows(), call, 0)).toBeUndefined();
  });

  test.each([
    ['serve', shop],
    ['book', { machine: 'gpu1', rows: [] }],
    ['booked', { level: 'agents', since: '2027' }],
  ])('an ordinary agent may not send %s', (verb, terms) => {
    expect(() => askLeader(openMemoryRows(), verb, terms, { isNodeOperator: false })).toThrow('AMP-1212');
  });

  test('a year of daily ledgers leaves those of two months, and the ledgers of replicas', async () => {
    vi.setSystemTime(Date.parse('2027-01-01'));
    const stored = new Map([['b/day/writer', '{}']]);
    const rows = openMemoryRows(stored);

    for (let day = 0; day < 366; day++) {
      askLeader(rows, 'serve', { ...shop, period: new Date().toISOString().slice(0, 10) });
      await pass(dayMs);
    }
    const periods = new Set(stored.keys().map((key) => key.split('/')[1]!.slice(0, 7)));
    expect([...periods].sort()).toEqual(['2027-12', '2028-01', 'day']);
  });
});

describe('the usage of temporary machines', () => {
  const labels = {
    level: 'runs',
    day: '2027-03-01',
    server: 'llm',
    payer: 'dana',
    agent: 'poet',
    model: 'mini',
    run: 'night',
  };
  const toRow = (calls: number, change = {}) => ({
    ...labels,
    calls,
    inputTokens: 1,
    outputTokens: 2,
    cost: 0,
    ...change,
  });

  function openUsage() {
    vi.setSystemTime(Date.parse(labels.day));
    const rows = openMemoryRows();
    const book = (booked: object[], node = 'n0') =>
      askLeader(rows, 'book', { machine: 'gpu1', rows: booked }, { node });

    function listCalls(terms = {}, caller = {}): number[] {
      const calls: number[] = [];
      let after: string | undefined;
      do {
        const page = askLeader(rows, 'booked', { level: 'runs', since: '2027-03', ...terms, after }, caller);
        calls.push(...(page.items as StoredUsage[]).map((row) => row.calls));
        after = page.next;
      } while (after !== undefined);
      return calls.sort((a, b) => a - b);
    }
    return { book, listCalls };
  }

  test('each node has its own rows, which only grow', () => {
    const { book, listCalls } = openUsage();
    for (const calls of [1, 3, 2]) book([toRow(calls)]);
    book([toRow(5)], 'n1');
    expect(listCalls()).toEqual([3, 5]);
  });

  test.each([
    [{}, {}, [0, 1, 2, 3, 4]],
    [{ run: 'night' }, {}, [0, 1, 3, 4]],
    [{ since: '2027-02-28' }, {}, [0, 1, 2, 3, 4, 5]],
    [{ level: 'agents' }, {}, [6]],
    [{}, personal('n7', 'erik'), [0, 3, 4]],
  ])('the question %j of %j gets the rows with %j calls', (terms, caller, calls) => {
    const { book, listCalls } = openUsage();
    const changes = [
      { run: '' },
      {},
      { run: 'day' },
      { payer: 'erik' },
      { payer: 'n7' },
      { day: '2027-02-28' },
      { level: 'agents' },
    ];
    book(changes.map((change, at) => toRow(at, change)));
    expect(listCalls(terms, caller)).toEqual(calls);
  });

  test('many rows come in pages, and go after 90 days', async () => {
    const { book, listCalls } = openUsage();
    for (let first = 1; first < 2_500; first += 500) {
      book(Array.from({ length: 500 }, (_, at) => toRow(first + at, { run: `run-${first + at}` })));
    }
    await pass(90 * dayMs);
    book([]);
    expect(new Set(listCalls()).size).toBe(2_500);
    for (const calls of [1, 2, 3, 2_500]) expect(listCalls({ run: `run-${calls}` })).toEqual([calls]);

    await pass(dayMs);
    for (let count = 0; count < 3; count++) book([]);
    expect(listCalls()).toEqual([]);
  });
});
