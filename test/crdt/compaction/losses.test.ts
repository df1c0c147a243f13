/** Finds the writes that a checkpoint of a release up to 0.9.0 has dropped. */
import { expect, test } from 'vitest';
import { LossRegister } from '../../../node/runtime/graph/compaction/loss-register.ts';
import { listReplacedEpochs } from '../../../node/runtime/graph/compaction/replaced-epochs.ts';
import { playMesh, sleep } from '../long-histories/aging-mesh.ts';
import { valveIs } from '../long-histories/writes.ts';
import { AuthorLog, author, copy, expiringAt, first, oldCopy, second } from './author-log.ts';

function examine(log: AuthorLog, more: object = {}) {
  const space = log.toSpace(more);
  const register = new LossRegister(log.toCore());
  const replaced = listReplacedEpochs(log.toCore(), space, author)[0]!;
  return {
    register,
    replaced,
    review: () => register.review(space, replaced).map(({ key, state, at }) => `${key} ${state} ${at}`),
    prepare: (untilMs = Infinity) => register.prepareCopies(space, replaced, untilMs),
  };
}

/** The entries are written at 10, and missing from the copy at 50. With a `seq` of 1, this node lacks a frame. */
const drop = (entries: Record<string, unknown>, seq = 0, next = oldCopy) =>
  new AuthorLog()
    .write(first, 10, { kept: 1, ...entries })
    .write(next, 50, { kept: 1 })
    .replaceFirst(seq, next);

/** The entries are written at 20, in a frame that the compacting node has not seen. */
const overlook = (entries: Record<string, unknown>, next = oldCopy) =>
  new AuthorLog()
    .write(first, 10, { kept: 1 })
    .write(first, 20, entries)
    .write(next, 50, { kept: 1 })
    .replaceFirst(0, next);

const trace = (amount: number, halfLifeMs = 1e6) => ({ amount, halfLifeMs, at: 10 });

test.for<[string, () => AuthorLog, string[]]>([
  ['a dropped entry is restorable', () => drop({ k: 1 }), ['k restorable 10']],
  ['a checked copy omits entries on purpose', () => drop({ k: 1 }, 0, copy), []],
  ['an unseen frame is restorable', () => overlook({ k: 1 }), ['k restorable 20']],
  ['a checked copy can miss a frame too', () => overlook({ k: 1 }, copy), ['k restorable 20']],
  ['an unseen value that the copy hides is uncertain', () => overlook({ kept: 2 }), ['kept uncertain 51']],
  ['an unseen repetition is no loss', () => overlook({ kept: 1 }), []],
  ['an unseen deletion is no loss', () => overlook({ kept: undefined }), []],
  ['an overwritten entry is no loss', () => drop({ k: 1 }).write(oldCopy, 60, { k: 2 }), []],
  ['a retracted claim is no loss', () => drop({ 'e/1': 1 }).write(oldCopy, 60, { 'x/e/1': 1 }), []],
  ['an expired claim is no loss', () => drop({ 'e/1': expiringAt(40) }), []],
  ['a list of copy times is no loss', () => drop({ 't/copied': 1 }), []],
  ['a faded trace is no loss', () => drop({ 'd/1': trace(1, 1) }), []],
  ['an inhibiting trace is restorable', () => drop({ 'd/1': trace(-1) }), ['d/1 restorable 10']],
  ['without all frames, a loss is uncertain', () => drop({ k: 1 }, 1), ['k uncertain 10']],
  [
    'without all frames, traces and documents raise no alarm',
    () => drop({ 'd/1': trace(1), 'y/1': 1 }, 1),
    [],
  ],
])('%s', ([, build, expected]) => {
  expect(examine(build()).review()).toEqual(expected);
});

test.for(['c/counter/n', 'c/set/n', 'c/lww/n'])(
  '%s has diverged only if it surely began again after its loss',
  (key) => {
    const goOn = (log: AuthorLog) => examine(log.write(oldCopy, 60, { [key]: 1 })).review();
    expect(goOn(drop({ [key]: 9 }))).toEqual([`${key} diverged 10`]);
    expect([goOn(drop({ [key]: 9 }, 1)), goOn(overlook({ [key]: 9 }))]).toEqual([[], []]);

    const continued = new AuthorLog().write(first, 10, { [key]: 9 }).write(second, 20, { [key]: 10 });
    expect(goOn(continued.write(oldCopy, 50, { kept: 1 }).replaceFirst(0, oldCopy))).toEqual([]);
  },
);

test('an unseen frame does not bring back what a checked copy has omitted', () => {
  const log = new AuthorLog().write(first, 10, { omitted: 1 }).write(first, 20, { k: 1 });
  expect(examine(log.write(copy, 50, { kept: 1 }).replaceFirst(0, copy)).review()).toEqual([
    'k restorable 20',
  ]);
});

test('an entry that was copied before its loss gets the time of its last real write', () => {
  const log = new AuthorLog()
    .write(second, 3, { k: 0 })
    .write(second, 5, { k: 1 })
    .write(first, 10, { k: 1 });
  log.replaceFirst(0, first, { supersedes: [{ epoch: second, seq: 1, head: '0'.repeat(64) }] });
  log.write(oldCopy, 50, { kept: 1 }).replaceFirst(0, oldCopy);
  expect(examine(log).review()).toEqual(['k restorable 5']);
});

test('a loss is listed until its entry is back with its original time', () => {
  const log = drop({ k: 7 });
  const { register, review, prepare } = examine(log);
  expect([prepare(9), prepare(10)]).toEqual([[], [{ key: 'k', value: 7, at: 10 }]]);

  log.compact({ epochs: [], added: [{ key: 'k', value: 6, at: 9 }] }, second);
  expect(register.list()).toEqual([{ space: 'commons', author, key: 'k', at: 10, state: 'restorable' }]);

  log.compact({ epochs: [], added: prepare() });
  expect([review(), register.list(), log.replica.find(author, 'k')]).toEqual([[], [], 7]);
});

test('an erased claim is no loss, and its epoch is not examined again', () => {
  const log = drop({ 'e/1': 1 });
  const texts = { ...log.toSpace().texts, isErased: (id: string) => id === `${author}/1` };
  expect(examine(log, { texts }).review()).toEqual([]);

  const { review, register, replaced } = examine(log);
  expect(review()).toEqual([]);
  register.forget(replaced);
  expect(review()).toHaveLength(1);
});

test('uncertain and oversized entries are reported, and not restored', () => {
  const { prepare, review } = examine(overlook({ kept: 2, k: 1 }));
  expect([prepare().length, review().length]).toEqual([1, 2]);

  const huge = examine(overlook({ k: 'x'.repeat(32_700) }));
  expect([huge.prepare(), huge.review()]).toEqual([[], ['k uncertain 20']]);
});

test('a newer value makes a lost claim diverge, unless its predicate has many values', () => {
  const newer: object[] = [];
  const graph = { view: { policy: { multiValued: ['tag'] }, nodes: { select: () => newer } } };
  const claims = { 'e/1': valveIs(1), 'e/2': { ...valveIs(1), predicate: 'tag' }, k: valveIs(1) };
  const { review, prepare } = examine(drop(claims), { graph });
  expect(review()).toContain('e/1 restorable 10');

  newer.push({});
  expect(prepare().map(({ key }) => key)).toEqual(['e/2', 'k']);
  expect(examine(drop(claims), { graph }).review()).toContain('e/1 diverged 10');
});

test('the hourly upkeep gives back dropped claims, unless their own author has updated them', () =>
  playMesh({ nodes: 1 }, async (mesh) => {
    mesh.boot(0);
    const { memory, graph, agent } = await mesh.connect('writer', 0);
    const pump = { ...valveIs(1), subject: 'pump' };
    await memory.claim({ id: 'valve', type: 'fact', text: 'Open', ...valveIs('open') });
    await memory.claim({ id: 'pump', type: 'fact', text: 'Pump', ...pump });

    const omitted = ['e/valve', 'e/pump'];
    mesh.space(0).give({
      type: 'compact-author',
      author: agent.did,
      request: 'c',
      members: '0',
      freshEpoch: oldCopy,
      omitted,
    });
    await sleep(1_000);
    await graph.claim('Shut', valveIs('shut'));
    await (await mesh.connect('other', 0)).graph.claim('Other', pump);
    expect(mesh.standing(0)).toEqual(['Other', 'Shut']);

    mesh.maintain(0);
    expect(mesh.standing(0)).toEqual(['Other', 'Pump', 'Shut']);
    expect(mesh.peer(0).memory.upkeep.losses.list()).toMatchObject([{ key: 'e/valve', state: 'diverged' }]);
  }));
