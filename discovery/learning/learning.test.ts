import { describe, expect, it } from 'vitest';
import type { Did } from '../../protocol/brand.ts';
import type { Verified } from '../../protocol/signing/signing.ts';
import { RandomStream } from '../../sim/clock/random.ts';
import {
  type Action,
  askerWeightMax,
  baselineCount,
  createDriftWatch,
  createGroupWatch,
  createTeamHistory,
  type DriftEffect,
  detectRoles,
  measureGroup,
  type ObservedConduct,
  type SealedTeamRecord,
  type TeamRecord,
  teamRecordHalfLifeMs,
} from './index.ts';
import { teamRecordsMax } from './team-history.ts';

const ann = 'did:ann' as Did;
const bob = 'did:bob' as Did;
const cid = 'did:cid' as Did;

describe('roles', () => {
  const none = { ledCount: 0, doneBySkill: {}, rescuedCount: 0, settledCount: 0 };
  const group: ObservedConduct[] = [
    { ...none, agent: ann, ledCount: 9, doneBySkill: { a: 3, b: 3 } },
    { ...none, agent: bob, ledCount: 1, doneBySkill: { a: 9, b: 1 }, rescuedCount: 1 },
    { ...none, agent: cid, rescuedCount: 7, settledCount: 2 },
  ];
  it('are inferred from actions, and only when there are enough', () => {
    const found = detectRoles(group).map((finding) => `${finding.agent} ${finding.role}`);
    expect(found.sort()).toEqual(['did:ann coordinator', 'did:bob specialist', 'did:cid gap-filler']);
  });
});

describe('the playbook', () => {
  let count = 0;
  const play = (change: Partial<TeamRecord>): Verified<SealedTeamRecord> =>
    sealedOf({
      record: 'play',
      mesh: 'm',
      asker: 'did:x',
      coalition: `${count++}`,
      kind: 'k',
      talk: 'direct',
      proposals: 'shared',
      members: [{ agent: ann, skills: [] }],
      score: 1,
      cost: 0,
      at: 0,
      sig: '',
      ...change,
    } as TeamRecord);
  const sealedOf = (body: TeamRecord) =>
    ({ body, id: `${count}`, bytes: new Uint8Array() }) as unknown as Verified<SealedTeamRecord>;
  const read = (plays: readonly Verified<SealedTeamRecord>[], atMs = 0) => {
    const book = createTeamHistory();
    for (const play of plays) book.step({ type: 'play-received', atMs, play: play });
    return book;
  };

  it('counts each team history record once, in any order', () => {
    const one = play({ at: 5 });
    const plays = [one, one, play({ score: 0, at: teamRecordHalfLifeMs })];
    const expected = read(plays, teamRecordHalfLifeMs).expect('k', ann, 0.5, teamRecordHalfLifeMs);
    expect(expected.evidence).toBeCloseTo(1.5, 5);
    expect(
      read([...plays].reverse(), teamRecordHalfLifeMs).expect('k', ann, 0.5, teamRecordHalfLifeMs).mean,
    ).toBeCloseTo(expected.mean, 9);
  });
  it('one requester cannot change the shared history alone, but trusts its own records', () => {
    const many = Array.from({ length: 500 }, () => play({ asker: 'did:attacker' as Did }));
    expect(read(many).expect('k', ann, 0.5, 0).evidence).toBeLessThanOrEqual(askerWeightMax);
    const own = createTeamHistory({ isOwn: (asker) => asker === 'did:attacker' });
    for (const play of many) own.step({ type: 'play-received', atMs: 0, play: play });
    expect(own.expect('k', ann, 0.5, 0).evidence).toBe(500);
  });
  it('a full history goes on learning, and a flood from elsewhere spares its own records', () => {
    const book = createTeamHistory({ isOwn: (asker) => asker === 'did:own' });
    const add = (change: Partial<TeamRecord>) =>
      book.step({ type: 'play-received', atMs: teamRecordsMax, play: play(change) });
    const own = { asker: 'did:own' as Did, members: [{ agent: bob, skills: [] }] };
    add({ ...own, coalition: 'first' });
    // As after a restart, the records do not arrive oldest first.
    for (let at = teamRecordsMax - 1; at > 0; at--) add({ at, coalition: `flood-${at}` });
    const effects = add({ ...own, at: teamRecordsMax });
    expect(book.expect('k', bob, 0.5, teamRecordsMax).evidence).toBeCloseTo(2);
    expect(book.playOf('did:x' as Did, 'flood-1')).toBeUndefined();
    expect(book.playOf('did:x' as Did, `flood-${teamRecordsMax - 1}`)).toBeDefined();
    const deleted = effects.filter((effect) => effect.type === 'persist' && effect.value === null);
    expect(book.playCount + deleted.length).toBe(teamRecordsMax + 1);
  });
  it('outdated records stop being recommended and are finally pruned', () => {
    const book = read(Array.from({ length: 20 }, () => play({})));
    const later = 4 * teamRecordHalfLifeMs;
    for (let i = 0; i < 6; i++) {
      book.step({ type: 'play-received', atMs: later, play: play({ score: 0, at: later }) });
    }
    expect(book.expect('k', ann, 0.5, later).mean).toBeLessThan(book.expect('k', bob, 0.5, later).mean);
    expect(book.step({ type: 'prune', atMs: later })).toMatchObject([{ reason: 'nothing-to-prune' }]);
    const pruned = book.step({ type: 'prune', atMs: 30 * teamRecordHalfLifeMs });
    expect(pruned.filter((effect) => effect.type === 'persist' && effect.value === null)).toHaveLength(26);
    expect(pruned.at(-1)).toMatchObject({ type: 'note-pruned', count: 3 });
    expect([book.kinds(), book.playCount]).toEqual([[], 0]);
  });
  it('learns which pairs and work patterns succeed', () => {
    const member = (agent: Did) => ({ agent, skills: [] });
    const book = read([
      ...Array.from({ length: 8 }, () =>
        play({ members: [member(ann), member(bob)], talk: 'shared-memory' }),
      ),
      ...Array.from({ length: 8 }, () => play({ members: [member(ann)], score: 0, proposals: 'rival' })),
      ...Array.from({ length: 8 }, () => play({ members: [member(bob)], score: 0 })),
    ]);
    expect(book.synergy('k', ann, bob, 0)).toBeGreaterThan(0.1);
    expect(book.synergy('k', bob, ann, 0)).toBe(book.synergy('k', ann, bob, 0));
    expect(book.synergy('k', ann, cid, 0)).toBe(0);
    expect(book.bestForm('k', 0)).toEqual({ talk: 'shared-memory', proposals: 'shared' });
  });
});

describe('drift detection', () => {
  /** A small generator (Park and Miller, 1988). */
  function outputs(seed: number) {
    const stream = RandomStream.fromSeed(seed);
    const next = () => stream.unit();
    return (turn: number) => {
      const vector = Array.from({ length: 16 }, () => (next() + next() + next() - 1.5) / 4);
      vector[0]! += Math.cos(turn);
      vector[1]! += Math.sin(turn);
      const norm = Math.hypot(...vector);
      return Float32Array.from(vector, (value) => value / norm);
    };
  }
  function watch(seed: number, turns: readonly number[]) {
    const machine = createDriftWatch();
    const draw = outputs(seed);
    const effects: (DriftEffect & { at: number })[] = [];
    turns.forEach((turn, at) => {
      const input = {
        type: 'output-observed',
        atMs: at,
        agent: ann,
        output: `${at}`,
        vector: draw(turn),
        score: at / 1_000,
      } as const;
      for (const effect of machine.step(input)) {
        if (effect.type !== 'ignored') effects.push({ ...effect, at });
      }
    });
    return effects;
  }
  const steady = Array.from({ length: 100 }, () => 0);

  it('detects lasting drift within 50 outputs, then lowers the rank, asks to re-anchor and pauses the agent', () => {
    for (let seed = 1; seed <= 20; seed++) {
      const effects = watch(seed, [
        ...steady,
        ...Array.from({ length: 100 }, (_, i) => Math.min(0.8, i * 0.04)),
      ]);
      const first = effects.find((effect) => effect.type === 'ask-reanchor');
      if (first?.type !== 'ask-reanchor') throw new Error('the drift went unnoticed');
      expect(first.at).toBeGreaterThanOrEqual(100);
      expect(first.at).toBeLessThanOrEqual(150);
      expect(first.examples).toHaveLength(3);
      expect(effects.some((effect) => effect.type === 'rest-agent')).toBe(true);
      expect(
        effects.filter((effect) => effect.type === 'set-rank-factor').every((effect) => effect.factor < 1),
      ).toBe(true);
    }
  });
  it('tolerates single outliers, with at most 5 % false alarms for steady agents', () => {
    let alarmCount = 0;
    for (let seed = 1; seed <= 20; seed++) {
      const odd = steady.map((_, i) => (i > baselineCount && i % 25 === 0 ? 3 : 0));
      if (watch(seed, [...odd, ...steady, ...steady]).length > 0) alarmCount += 1;
    }
    expect(alarmCount).toBeLessThanOrEqual(1);
  });
  it('does not compare vectors of another space', () => {
    const machine = createDriftWatch();
    const see = (vector: Float32Array) =>
      machine.step({ type: 'output-observed', atMs: 0, agent: ann, output: 'x', vector });
    see(Float32Array.of(1, 0));
    expect(see(Float32Array.of(1, 0, 0))).toMatchObject([{ reason: 'other-vector-space' }]);
  });
});

describe('team health monitoring', () => {
  const work = (agent: Did, what: string): Action => ({ action: 'work', agent, what });
  it('measures concentration, repetition and failed handoffs', () => {
    const actions = [work(ann, '1'), work(ann, '2'), work(ann, '2'), work(ann, '3'), work(bob, '4')];
    expect(measureGroup(actions)).toMatchObject({
      topWorker: ann,
      concentration: 0.8,
      repeatedShare: 0.19999999999999996,
    });
    expect(measureGroup([work(ann, '1')])).toMatchObject({ concentration: 0 });
    const handoffs: Action[] = [true, false, false, false, true].map((ok) => ({ action: 'handoff', ok }));
    expect(measureGroup(handoffs).failedHandoffShare).toBeCloseTo(0.6);
  });
  it('raises a concern once, asks for a decision if it persists, and stops when it is resolved', () => {
    const machine = createGroupWatch();
    for (let i = 0; i < 8; i++) machine.step({ type: 'action-seen', atMs: 0, action: work(ann, `${i}`) });
    const look = (metShare: number) => machine.step({ type: 'look', atMs: 0, metShare });
    expect(look(0.1)).toMatchObject([
      { type: 'raise-concern', kind: 'concentration', measure: 1, about: ann },
    ]);
    expect(look(0.2)).toMatchObject([{ reason: 'all-well' }]);
    expect(look(0.3)).toMatchObject([{ type: 'ask-decision', kind: 'concentration' }]);
    for (let i = 0; i < 8; i++) machine.step({ type: 'action-seen', atMs: 0, action: work(bob, `b${i}`) });
    expect([look(0.4), look(0.4), look(0.4)].flat()).toMatchObject([{}, {}, {}]);
    expect(look(0.4)).toMatchObject([{ type: 'raise-concern', kind: 'standstill' }]);
    expect(look(1)).toMatchObject([{ reason: 'all-well' }]);
  });
});
