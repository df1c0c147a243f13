/** A team record names only skills. The words of a goal stay with their requester. */
import { expect, test, vi } from 'vitest';
import {
  createTeamHistory,
  sealTeamRecord,
  type TeamRecord,
  teamRecordBucket,
} from '../../../discovery/learning/index.ts';
import { bookTeamRecords } from '../../../node/runtime/reputation/book-team-records.ts';
import { EvidenceSync } from '../../../node/runtime/reputation/evidence-sync.ts';
import {
  hasWords,
  openTaskKinds,
  privateKindBucket,
  textOfKind,
} from '../../../node/runtime/reputation/task-kinds.ts';
import { standInDid } from '../../../sim/discovery/stand-ins.ts';
import { createWordVectors } from '../../discovery/fakes.ts';
import { idOf, localAgent, nodeOf, openLoneCore } from '../../harness/lone-core.ts';
import { partial } from '../../harness/partial.ts';

const goal = 'Buy the rival company';
const worker = standInDid(2);
const signedAt = (node: number) => ({ id: nodeOf(node), sig: 'A'.repeat(86) });

function openHistory(capabilities: object[] = [], { core, run } = openLoneCore()) {
  const book = createTeamHistory({ self: core.self });
  const kinds = openTaskKinds(
    { core, vectors: createWordVectors(), capabilitiesOf: () => partial(capabilities) },
    () => book.kinds(),
  );
  const onHeld = vi.fn();
  const onWithheld = vi.fn();
  const step = bookTeamRecords({ core, onHeld, onWithheld }, book, kinds);

  function arrival(fields: Partial<TeamRecord> = {}) {
    const atMs = core.clock.nowMs();
    const play = sealTeamRecord(
      {
        record: 'play',
        mesh: 'm',
        asker: standInDid(1),
        coalition: idOf(1),
        kind: 'skills: review',
        members: [{ agent: worker, skills: ['review'] }],
        talk: 'direct',
        proposals: 'shared',
        score: 1,
        cost: 0,
        at: atMs,
        node: signedAt(0),
        ...fields,
      },
      core.keys,
    );
    return { type: 'play-received', atMs, play } as const;
  }

  function listRows(bucket: string): string[] {
    run();
    return core.store.scan(bucket, '', '', 100).map(({ key }) => key);
  }

  return { core, run, book, kinds, step, arrival, listRows, onHeld, onWithheld };
}

test.for([
  ['skills: review', 'review', false],
  ['question', 'any text', false],
  ['skills: review', 'read the offer', true],
  [goal, 'review', true],
] as const)('the kind "%s" with the part "%s" has words: %s', ([kind, part, expected]) => {
  const members = [
    { agent: worker, skills: ['draft'] },
    { agent: worker, skills: [part] },
  ];

  expect(hasWords({ kind, members })).toBe(expected);
});

test('an older node’s record counts under its skills, and is neither stored nor passed on', () => {
  const { book, step, arrival, listRows, onHeld, onWithheld } = openHistory();
  const members = [{ agent: worker, skills: ['Read the offer [skill:review]', 'Call the bank'] }];
  const older = arrival({ kind: goal, members, node: signedAt(1) });

  expect(step(older)).toBe(true);
  expect(book.kinds()).toEqual(['skills: review']);
  expect(listRows(teamRecordBucket)).toEqual([]);
  expect(onHeld).not.toHaveBeenCalled();
  expect(onWithheld.mock.calls).toEqual([[older.play.id]]);
});

test('a stored record with words is withheld, and only its requester finds the goal', () => {
  const { kinds, step, arrival, onWithheld } = openHistory();
  step({ ...arrival({ kind: goal }), type: 'play-loaded' });

  expect(onWithheld).toHaveBeenCalledOnce();
  expect(textOfKind(kinds.findKind(localAgent(1), goal, [], [])!)).toBe(goal);
  expect(kinds.findKind(localAgent(3), goal, [], [])).toBeUndefined();
});

test('a withheld record is not fetched again', () => {
  const { core, run } = openLoneCore();
  const sync = new EvidenceSync(core);
  const ids = ['a'.repeat(12), 'b'.repeat(12)];
  sync.withhold('play', 'a'.repeat(64));

  sync.onPacket(nodeOf(1), { kind: 'recent', source: 'play', atMs: 1, ids }, partial({}));
  expect(run()).toMatchObject([{ body: { kind: 'wanted', ids: [ids[1]] } }]);
});

test.for([true, false])(
  'a record without words is stored once, and offered if it is shared: %s',
  (isShared) => {
    const { step, arrival, listRows, onHeld, onWithheld } = openHistory();
    const input = arrival();

    expect([step(input, isShared), step(input, isShared)]).toEqual([true, false]);
    expect(listRows(teamRecordBucket)).toEqual([input.play.id]);
    expect(onHeld.mock.calls).toEqual([[input.play.id, isShared]]);
    expect(onWithheld).not.toHaveBeenCalled();
  },
);

test('a private goal outlasts a restart, and expires with its record', () => {
  const first = openHistory();
  const input = first.arrival();
  const privateKind = first.kinds.privateKindOf(localAgent(1), goal);
  first.step({ ...input, privateKind });
  first.run();

  const { book, step, listRows } = openHistory([], first);
  step({ ...input, type: 'play-loaded' });
  expect(book.kinds()).toContain(privateKind);

  step({ type: 'prune', atMs: input.atMs + 31 * 24 * 3_600_000 });
  expect(book.kinds()).toEqual([]);
  expect(listRows(privateKindBucket)).toEqual([]);
});

test.for([
  ['the next run of a script', localAgent(3, 'other'), goal, true],
  ['another environment', localAgent(3, 'ann~staging'), goal, false],
  ['another token', localAgent(3, 'ann', { link: { access: { hash: 'h', name: 'ben' } } }), goal, false],
  ['an unrelated goal', localAgent(1), 'Paint fences green', false],
] as const)('a goal belongs to its token and environment: %s', ([, asker, asked, isFound]) => {
  const { kinds, step, arrival } = openHistory();
  const privateKind = kinds.privateKindOf(localAgent(1), goal);
  step({ ...arrival(), privateKind });

  expect(kinds.findKind(asker, asked, [], [])).toBe(isFound ? privateKind : undefined);
});

const capabilities = [
  { capability: 'secret', audience: 'node', text: 'check a contract today' },
  { capability: 'amp:own', audience: 'mesh', text: 'check a contract today' },
  { capability: 'two words', audience: 'mesh', text: 'check a contract today' },
  { capability: 'paint', audience: 'mesh', text: 'paint fences' },
  { capability: 'review', audience: 'mesh', text: 'check a contract' },
];

test('a described part stands for the most similar skill that the whole mesh may know', () => {
  const { kinds } = openHistory(capabilities);

  expect(kinds.nameSkills(['check a contract today', 'paint [skill:draft]'], [worker])).toEqual([
    'review',
    'draft',
  ]);
});

test('named skills win over a goal, and a goal wins over described skills', () => {
  const { kinds, step, arrival } = openHistory(capabilities);
  const asker = localAgent(1);
  const privateKind = kinds.privateKindOf(asker, goal);
  step({ ...arrival(), privateKind });

  expect(kinds.privateKindOf(asker, `${goal} now`)).toBe(privateKind);
  expect(kinds.findKind(asker, goal, ['[skill:review]'], [worker])).toBe('skills: review');
  expect(kinds.findKind(asker, goal, ['[skill:review]', 'check a contract'], [worker])).toBe(privateKind);
  expect(kinds.findKind(undefined, goal, ['check a contract'], [worker])).toBe('skills: review');
});

test('a kind ignores the order of its skills, and long kinds stay distinct within 64 characters', () => {
  const { kindOfSkills } = openHistory().kinds;
  const long = 'a'.repeat(56);

  expect(kindOfSkills(['b', 'a', 'b'])).toBe('skills: a b');
  expect(kindOfSkills([long])).toBe(`skills: ${long}`);
  expect(kindOfSkills([long, 'b'])).toHaveLength(64);
  expect(kindOfSkills([long, 'b'])).not.toBe(kindOfSkills([long, 'c']));
});
