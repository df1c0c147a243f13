import { describe, expect, test, vi } from 'vitest';
import type { SliceRequest } from '../../protocol/budget/slices.ts';
import { observe, pass, useFakeTime } from '../../test/harness/fake-time.ts';
import { openMemoryLedger } from '../../test/harness/memory-ledgers.ts';
import { LeasedBudget } from './leased-budget.ts';

useFakeTime();

const tokens = (amount: number) => ({ tokens: amount });
const limit = tokens(1_000);

/** A budget of 1,000 tokens, whose keepers answer after 10 ms. */
function openBudget() {
  const { connect } = openMemoryLedger();
  const keepers = { delayMs: 10, isAway: false };
  const sums = { used: tokens(0), uses: tokens(0) };
  const startedAt = Date.now();
  /** Such as `1010 spare`: when each request was sent, and what it asked for. */
  const sent: string[] = [];

  async function send(request: SliceRequest) {
    const { serial, needs, spare } = request;
    const words = [serial === 0 && 'read', needs && `needs ${needs.tokens}`, spare && 'spare'];
    sent.push([Date.now() - startedAt, ...words.filter(Boolean)].join(' '));

    await new Promise((resolve) => setTimeout(resolve, keepers.delayMs));
    if (keepers.isAway) throw new Error('No majority.');
    return connect('own')(request);
  }

  const budget = new LeasedBudget({ send, readSums: () => ({ ...sums }), onAnswered: vi.fn() });
  budget.limit = limit;

  const steps = {
    begin() {
      sums.uses = tokens(sums.uses.tokens + 100);
      budget.noteCall(true);
    },
    end() {
      sums.used = tokens(sums.used.tokens + 100);
      budget.noteCall(false);
    },
    note: () => budget.noteCall(false),
    want: () => budget.want(tokens(100)),
    wantMore: () => budget.want(tokens(300)),
    wantCost: () => budget.want({ cost: 5 }),
    read: () => void budget.readOthers(),
    close: () => void budget.close(),
    otherHoldsAll: () => connect('other')({ serial: 1, limit, spare: 1 }),
    otherHasSpent: () => connect('other')({ serial: 1, limit, used: tokens(950) }),
    earlierProcessHolds: () => connect('own')({ serial: 7, limit, uses: tokens(400) }),
    away: () => Object.assign(keepers, { isAway: true }),
    back: () => Object.assign(keepers, { isAway: false }),
    slow: () => Object.assign(keepers, { delayMs: 1_500 }),
  };

  /** A number is a pause in ms. */
  async function play(script: string): Promise<void> {
    for (const word of script.split(' ')) {
      await (word in steps ? steps[word as keyof typeof steps]() : pass(Number(word)));
    }
  }
  const measure = () => budget.measure('tokens', { free: 1_000, held: 0, isHeld: false });
  return { budget, sent, play, measure };
}

describe('requests to the keepers', () => {
  test.each([
    ['an idle node sends none', '60000', ''],
    ['a report asks for no spare', 'note 60000', '1000 read, 1010'],
    ['the spare goes back a second after the last call', 'begin end 60000', '1000 read, 1010 spare, 2020'],
    ['further calls do not postpone a report', 'begin 600 end 900', '1000 read, 1010 spare'],
    ['a long call is reported every 30 s', 'begin 40000', '1000 read, 1010 spare, 2020, 32030'],
    [
      'the end of a long call is reported in 1 s',
      'begin 5000 end 60000',
      '1000 read, 1010 spare, 2020, 6000',
    ],
    ['a waiting call asks at once', 'want 60000', '0 read, 10 needs 100 spare, 1020'],
    ['a waiting call brings a report forward', 'note want 1010', '0 read, 10 needs 100 spare'],
    ['the largest waiting call counts', 'wantMore want 500', '0 read, 10 needs 300 spare'],
    ['running calls add to the need', 'begin want 500', '0 read, 10 needs 200 spare'],
    ['a call that the slice covers asks for nothing', 'want 20 want 500', '0 read, 10 needs 100 spare'],
    ['a kind without a limit needs no slice', 'wantCost 60000', ''],
    ['a call waits for the answer under way', 'want 15 wantMore 500', '0 read, 10 needs 100 spare'],
    [
      'a call beyond the slice asks again at once',
      'want 20 wantMore 500',
      '0 read, 10 needs 100 spare, 20 needs 300 spare',
    ],
    [
      'a call that waits for other nodes asks every 200 ms',
      'otherHoldsAll want 50 want 500',
      '0 read, 10 needs 100 spare, 220 needs 100 spare',
    ],
    ['a waiting call asks absent keepers every 200 ms', 'away want 50 want 500', '0 read, 210 read'],
    [
      'a failed report is repeated until it arrives',
      'away note 1500 back 60000',
      '1000 read, 2010 read, 2020',
    ],
    ['a report waits for the one under way', 'slow note 1100 note 3100', '1000 read, 2500, 4100'],
    ['what others have spent is read once a second', 'read 999 read 1 read', '0 read, 1000 read'],
    ['a node at rest closes without a request', 'close 60000', ''],
    ['closing reports at once, and for the last time', 'begin close 20 end 60000', '0 read, 10'],
    ['closing drops the waiting calls', 'want close 60000', '0 read, 10'],
    ['closing follows the request under way', 'want 15 close 60000', '0 read, 10 needs 100 spare, 20'],
  ])('%s', async (_, script, requests) => {
    const { play, sent } = openBudget();
    await play(script);
    expect(sent.join(', ')).toBe(requests);
  });
});

describe('the room for a call', () => {
  const open = (free: number) => ({ free, held: 1_000 - free, isHeld: true });
  const last = (free: number) => ({ free, held: 0, isHeld: false });

  test.each([
    ['is none at first, but all may be granted', '0', open(0)],
    ['is the need and a twentieth of the rest', 'want 20', open(145)],
    ['is none while other nodes hold the budget', 'otherHoldsAll want 20', open(0)],
    ['is final if the budget has no more', 'otherHasSpent want 20 999', last(50)],
    ['is open while a request is under way', 'otherHasSpent want 20 want 205', open(0)],
    ['names an outage', 'away want 10 close 10 999', { ...last(0), outage: 'No majority.' }],
    ['forgets an outage after a second', 'away want 10 close 10 1000', open(0)],
    ['returns with the keepers', 'away want 10 back 1020', open(145)],
    ['is granted to the successor of an earlier process', 'earlierProcessHolds want 20', open(145)],
  ])('%s', async (_, script, room) => {
    const { play, measure } = openBudget();
    await play(script);
    expect(measure()).toEqual(room);
  });

  test('stops being final after a second, because the limit may be raised', async () => {
    const { budget, play, measure } = openBudget();
    budget.limit = tokens(50);
    await play('want 20 1000');
    expect(measure().isHeld).toBe(true);
  });
});

test('a budget is at rest only when no request is due or under way', async () => {
  const { budget, play } = openBudget();
  const states = [];
  for (const script of ['0', 'note', '1005', '15']) {
    await play(script);
    states.push(budget.isAtRest);
  }
  expect(states).toEqual([true, false, false, true]);
});

test('each answer tells what others have spent, and that is kept while the keepers are away', async () => {
  const { budget, play } = openBudget();
  await play('otherHasSpent end 1020 away');
  expect(budget.ofOthers).toEqual(tokens(950));

  const read = observe(budget.readOthers());
  await pass(10);
  expect(read).toEqual({ value: tokens(950) });
});
