import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { RandomStream } from '../../sim/clock/random.ts';
import { isLong } from '../../test/tiers.ts';
import type { Did } from '../brand.ts';
import {
  agingPerMs,
  type ConflictOpinion,
  createBargainer,
  createResourceQueue,
  type Package,
  type PlannedUse,
  predictClashes,
  type QueueEffect,
  settleConflict,
  shareResource,
  utilityMax,
} from './index.ts';

const did = (i: number) => `did:${i}` as Did;

describe('sharing a resource', () => {
  const utilities = fc.array(fc.nat(1_000), { minLength: 1, maxLength: 8 });
  const bidsOf = (list: readonly number[]) => list.map((utility, i) => ({ agent: did(i), utility }));
  const gainOf = (list: readonly number[], units: number, i: number, truth: number) => {
    const share = shareResource(bidsOf(list), units).find((resourceShare) => resourceShare.agent === did(i))!;
    return (share.wins ? truth : 0) - share.pays + share.rebate;
  };

  it('goes to the agents that value it most, and false bids do not pay', async () => {
    await fc.assert(
      fc.property(
        utilities,
        fc.integer({ min: 1, max: 4 }),
        fc.nat(1_000),
        fc.nat(7),
        (list, units, lie, at) => {
          const i = at % list.length;
          const lied = list.map((utility, j) => (j === i ? lie : utility));
          expect(gainOf(list, units, i, list[i]!)).toBeGreaterThanOrEqual(gainOf(lied, units, i, list[i]!));
          const worth = shareResource(bidsOf(list), units)
            .filter((s) => s.wins)
            .map((s) => list[Number(s.agent.slice(4))]!);
          const best = [...list].sort((a, b) => b - a).slice(0, units);
          expect(worth.reduce((a, b) => a + b, 0)).toBe(best.reduce((a, b) => a + b, 0));
        },
      ),
      { numRuns: 500 },
    );
  });
  it('never pays out more than it takes in, leaves nobody worse off, and compensates losers', async () => {
    await fc.assert(
      fc.property(utilities, fc.integer({ min: 1, max: 4 }), (list, units) => {
        const shares = shareResource(bidsOf(list), units);
        const balance = shares.reduce((sum, share) => sum + share.pays - share.rebate, 0);
        expect(balance).toBeGreaterThanOrEqual(0);
        list.forEach((utility, i) => {
          expect(gainOf(list, units, i, utility)).toBeGreaterThanOrEqual(0);
        });
      }),
      { numRuns: 500 },
    );
    const shares = shareResource(bidsOf([100, 90, 80, 10]), 1);
    expect(shares.map((share) => [share.wins, share.pays, share.rebate])).toEqual([
      [true, 90, 20],
      [false, 0, 20],
      [false, 0, 22],
      [false, 0, 22],
    ]);
  });
});

describe('the queue', () => {
  it('starves nobody: each waiter is served within the time that aging takes, plus those before it', () => {
    const queue = createResourceQueue({ resource: 'db', units: 1, leaseMs: 1_000 });
    const served = new Map<Did, number>();
    let due = { timer: '', atMs: 0 };
    const note = (effects: readonly QueueEffect[], atMs: number) => {
      for (const effect of effects) {
        if (effect.type === 'set-timer') due = { timer: effect.timer, atMs: effect.dueAtMs };
        if (effect.type === 'grant-resource') served.set(effect.agent, atMs);
      }
    };
    note(queue.step({ type: 'request', atMs: 0, agent: did(0), utility: 500 }), 0);
    queue.step({ type: 'request', atMs: 0, agent: did(1), utility: 0 });
    // Newcomers of the greatest utility arrive for ever, one per lease.
    for (let i = 2; i < 300 && !served.has(did(1)); i++) {
      queue.step({ type: 'request', atMs: due.atMs - 1, agent: did(i), utility: 1e9 });
      note(queue.step({ type: 'timer-fired', atMs: due.atMs, timer: due.timer }), due.atMs);
    }
    expect(served.get(did(1))).toBeGreaterThan(50_000);
    expect(served.get(did(1))).toBeLessThanOrEqual(utilityMax / agingPerMs + 2_000);
  });
  it('revokes expired leases, and ignores strangers and repeats', () => {
    const queue = createResourceQueue({ resource: 'db', units: 1, leaseMs: 10 });
    queue.step({ type: 'request', atMs: 0, agent: did(0), utility: 1 });
    expect(queue.step({ type: 'request', atMs: 1, agent: did(0), utility: 1 })).toMatchObject([
      { reason: 'duplicate' },
    ]);
    expect(queue.step({ type: 'release', atMs: 1, agent: did(9) })).toMatchObject([
      { reason: 'not-a-holder' },
    ]);
    queue.step({ type: 'request', atMs: 1, agent: did(1), utility: 1 });
    expect(queue.step({ type: 'timer-fired', atMs: 10, timer: `resource/db/${did(0)}` })).toMatchObject([
      { type: 'revoke-resource', agent: did(0) },
      { type: 'set-timer' },
      { type: 'grant-resource', agent: did(1) },
    ]);
  });
});

describe('clashes', () => {
  const intention = (
    id: string,
    agent: number,
    mode: 'read' | 'write',
    fromMs: number,
    untilMs: number,
  ): PlannedUse => ({
    id,
    agent: did(agent),
    resource: 'file',
    mode,
    fromMs,
    untilMs,
    leaseUntilMs: 1_000,
  });
  it('are seen before they happen, between agents that exclude each other and while the lease lives', () => {
    const list = [
      intention('a', 1, 'write', 0, 100),
      intention('b', 2, 'read', 50, 150),
      intention('c', 3, 'read', 90, 95),
    ];
    const pairs = (nowMs: number) => predictClashes(list, nowMs).map((c) => c.first.id + c.second.id);
    expect(pairs(0)).toEqual(['ab', 'ac']);
    expect(pairs(98)).toEqual(['ab']);
    expect(pairs(1_000)).toEqual([]);
  });
});

describe('alternating offers', () => {
  it('ends, gives both at least their reserve, and leaves few deals that both would prefer', () => {
    let deals = 0;
    let wasted = 0;
    for (let seed = 1; seed <= 200; seed++) {
      const { effect, utility } = bargain(seed);
      expect(['accept-offer', 'walk-away']).toContain(effect.type);
      if (effect.type !== 'accept-offer') continue;
      deals += 1;
      const a = utility(0, effect.offer);
      const b = utility(1, effect.offer);
      expect(Math.min(a, b)).toBeGreaterThanOrEqual(0.3 - 1e-9);
      let best = 0;
      for (let i = 0; i < 27; i++) {
        const other = [i % 3, Math.floor(i / 3) % 3, Math.floor(i / 9)];
        if (utility(0, other) >= a && utility(1, other) >= b) {
          best = Math.max(best, utility(0, other) + utility(1, other) - a - b);
        }
      }
      wasted += best;
    }
    expect(deals).toBeGreaterThan(180);
    expect(wasted / deals).toBeLessThan(0.05);
  });
  it('does not take a malformed offer, nor anything after the end', () => {
    const side = createBargainer({
      worths: [[0, 1]],
      weights: [1],
      reserve: 0,
      startAtMs: 0,
      endAtMs: 10,
      eagerness: 1,
    });
    expect(side.step({ type: 'offer-received', atMs: 1, offer: [7] })).toMatchObject([
      { reason: 'malformed-offer' },
    ]);
    expect(side.step({ type: 'offer-received', atMs: 1, offer: [1] })).toMatchObject([
      { type: 'accept-offer' },
    ]);
    expect(side.step({ type: 'offer-received', atMs: 1, offer: [1] })).toMatchObject([{ reason: 'over' }]);
  });
});

describe('conflicts', () => {
  const count = 2_000;
  /** A fifth of each kind; facts have a true answer that sources know with their own reliability. */
  function run() {
    const draw = drawFrom(42);
    const pick = <T>(list: readonly T[]) => list[Math.floor(draw() * list.length)]!;
    const opinions = (truth: string, options: readonly string[]): ConflictOpinion[] =>
      Array.from({ length: 3 + Math.floor(draw() * 5) }, (_, i) => {
        const confidence = 0.55 + 0.44 * draw();
        const reputation = 0.5 + 0.5 * draw();
        const guess = 1 / options.length;
        const isRight = draw() < guess + (confidence - guess) * reputation;
        const option = isRight ? truth : pick(options.filter((option) => option !== truth));
        return { agent: did(i), option, confidence, reputation };
      });
    const tally = { settled: 0, facts: 0, right: 0, byKind: new Map<string, number>() };
    for (let i = 0; i < count; i++) {
      const kind = (['resource', 'goal', 'priority', 'information', 'issues'] as const)[i % 5]!;
      if (kind === 'issues') {
        if (bargain(i + 1).effect.type !== 'accept-offer') continue;
        tally.settled += 1;
        tally.byKind.set(kind, (tally.byKind.get(kind) ?? 0) + 1);
        continue;
      }
      const options = ['a', 'b', 'c'].slice(0, 2 + Math.floor(draw() * 2));
      const truth = pick(options);
      // Every second conflict has a mediator. On factual conflicts its accuracy equals its stated confidence.
      const judged: ConflictOpinion = {
        agent: did(99),
        option: '',
        confidence: 0.7 + 0.3 * draw(),
        reputation: 0.7 + 0.3 * draw(),
      };
      const wrong = options.filter((option) => option !== truth);
      const option = draw() < judged.confidence * judged.reputation ? truth : pick(wrong);
      const help = i % 10 < 5 ? { arbiter: { ...judged, option } } : {};
      let settlement: ReturnType<typeof settleConflict>;
      if (kind === 'resource') {
        settlement = settleConflict({
          kind,
          units: 1,
          bids: [0, 1, 2].map((j) => ({ agent: did(j), utility: Math.floor(draw() * 100) })),
        });
      } else if (kind === 'priority') {
        settlement = settleConflict({
          ...help,
          kind,
          atMs: 0,
          tasks: options.map((option) => ({
            option,
            workMs: 1 + draw() * 1_000,
            importance: draw(),
            blocksCount: Math.floor(draw() * 4),
            ...(draw() < 0.7 ? { dueAtMs: draw() * 10_000 } : {}),
          })),
        });
      } else {
        settlement = settleConflict({ ...help, kind, opinions: opinions(truth, options) });
      }

      if (!settlement.settled) continue;
      expect(settlement.confidence).toBeGreaterThanOrEqual(0.8);
      tally.settled += 1;
      tally.byKind.set(kind, (tally.byKind.get(kind) ?? 0) + 1);
      if (kind !== 'information') continue;
      tally.facts += 1;
      if (settlement.option === truth) tally.right += 1;
    }
    return tally;
  }

  it('of a generated set are solved without a person in at least 70 of 100 cases, and facts rightly', () => {
    const { settled, facts, right, byKind } = run();
    if (isLong) console.log({ share: settled / count, facts, right: right / facts, byKind });
    expect(settled / count).toBeGreaterThanOrEqual(0.7);
    expect(right / facts).toBeGreaterThanOrEqual(0.8);
  });

  it('below a confidence of 0.8 go to a person, with the options and opinions, unless an arbiter is sure', () => {
    const one = (option: string, confidence: number): ConflictOpinion => ({
      agent: did(1),
      option,
      confidence,
      reputation: 1,
    });
    const opinions = [one('a', 0.7), one('b', 0.7)];
    expect(settleConflict({ kind: 'information', opinions })).toMatchObject({ settled: false, opinions });
    expect(settleConflict({ kind: 'information', opinions, arbiter: one('b', 0.9) })).toMatchObject({
      by: 'arbiter',
      option: 'b',
    });
    expect(settleConflict({ kind: 'information', opinions, arbiter: one('b', 0.7) })).toMatchObject({
      settled: false,
    });
    expect(settleConflict({ kind: 'information', opinions, arbiter: one('z', 1) })).toMatchObject({
      settled: false,
    });
    expect(settleConflict({ kind: 'information', opinions: [one('a', 0.79)] })).toMatchObject({
      settled: false,
    });
  });
});

/** Two sides with drawn interests; the answer is the deal, if any. */
function bargain(seed: number) {
  const draw = drawFrom(seed);
  const sizes = [3, 3, 3];
  const side = () => {
    const worths = sizes.map((size) => {
      const rising = Array.from({ length: size }, (_, option) => option / (size - 1));
      return draw() < 0.5 ? rising : rising.reverse();
    });
    const weights = sizes.map(() => 0.1 + draw());
    return { worths, weights, reserve: 0.3, startAtMs: 0, endAtMs: 100, eagerness: 0.7 + draw() };
  };
  const inits = [side(), side()];
  const sides = inits.map(createBargainer);
  const utility = (who: number, offer: Package) => {
    const { worths, weights } = inits[who]!;
    return (
      offer.reduce((sum, option, i) => sum + worths[i]![option]! * weights[i]!, 0) /
      weights.reduce((a, b) => a + b, 0)
    );
  };
  let effect = sides[0]!.step({ type: 'open', atMs: 0 })[0]!;
  for (let turn = 1; turn <= 110 && effect.type === 'send-offer'; turn++) {
    effect = sides[turn % 2]!.step({ type: 'offer-received', atMs: turn, offer: effect.offer })[0]!;
  }
  return { effect, utility };
}

/** A small generator (Park and Miller, 1988). */
function drawFrom(seed: number): () => number {
  const stream = RandomStream.fromSeed(seed);
  return () => stream.unit();
}
