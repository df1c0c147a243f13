/** The views in SQLite and in memory against the view of release 0.6.0, on random histories. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import type * as Crdt from '../../../crdt/index.ts';
import { type Frame, frameSigningBytes, readStoredLog, sealFrame } from '../../../crdt/index.ts';
import { dot } from '../../../discovery/dht/bucket-keys.ts';
import { commonOf } from '../../../discovery/vector-source.ts';
import { readOwners, readVouchers } from '../../../node/runtime/graph/index.ts';
import { toHex, utf8 } from '../../../protocol/bytes.ts';
import type { Verified } from '../../../protocol/signing/signing.ts';
import { RandomStream } from '../../../sim/clock/random.ts';
import { unpackRelease } from '../../package/unpack-release.ts';
import { commons, createDiskMesh, type DiskMesh } from './disk-mesh.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-release-'));
afterAll(() => rmSync(folder, { recursive: true }));
unpackRelease('0.6.0', join(folder, 'release'));
const old: typeof Crdt = await import(join(folder, 'release/crdt/index.ts'));

const firstSeed = Number(process.env.AMPMESH_TEST_SEED ?? 1);
const seeds = Array.from({ length: 4 }, (_, at) => firstSeed + at);
const places = [0, 1, 2, 3];

/** @param votesOnValues since 0.11.0, such a vote binds no later claim, so the view of 0.6.0 would differ */
function createHistory(seed: number, votesOnValues = true) {
  const draw = RandomStream.fromSeed(seed);
  const mesh = createDiskMesh(places.length, { seed, inMemory: [3], plain: [2] });
  const agents = places.map((at) => mesh.join(at, `agent${at}`));
  const resumes = agents.map(({ resume }) => resume!);
  const name = () => `c${draw.below(3)}`;
  const entity = () => `${draw.pick(agents).did}/${name()}`;

  function drawMessage(at: number): object {
    const { did } = agents[at]!;
    const value = { subject: draw.pick(['s', 't\u0000']), predicate: 'p', value: draw.below(2) };
    const details = draw.pick<object>([
      value,
      value,
      { polarity: draw.pick(['for', 'against']) },
      { type: 'question', thread: 'x' },
    ]);
    const claim = {
      type: 'claim',
      claim: { id: name(), type: 'fact', text: draw.pick(['The pump leaks', 'Rain']), ...details },
    };
    const relation = {
      id: name(),
      kind: draw.pick(['contradicts', 'answers', 'refines']),
      from: entity(),
      to: entity(),
    };
    const conflict = mesh
      .spaceAt(at)
      ?.graph.view.listConflicts()
      .at(-1 - draw.below(2));

    if (draw.chance(0.03)) return { type: 'retract', entity: `${did}/${draw.pick(['', 'r/'])}${name()}` };
    if (draw.chance(0.1) && conflict && (votesOnValues || conflict.kind !== 'exclusive-values')) {
      return { type: 'attest', attestation: { conflict: conflict.id, keep: conflict.sides[0] } };
    }
    if (draw.chance(0.6)) {
      return {
        type: 'attest',
        attestation: { target: entity(), stance: draw.chance(0.85) ? 'support' : 'dispute' },
      };
    }
    return draw.pick<object>([
      claim,
      claim,
      { type: 'relate', relation },
      { type: 'amend', kind: 'counter', name: 'n', by: 1 },
    ]);
  }

  /** Writes on both sides of a partition, with a crash, and lets the mesh converge. */
  function playRound(): void {
    const nodes = draw.shuffle(mesh.peers.map(({ self }) => self));
    for (let step = 0; step < 70; step++) {
      const at = draw.pick(places);
      agents[at]!.send({ space: commons, ...drawMessage(at) });
      mesh.run(1 + draw.below(100));
      if (step === 30) mesh.network.partition([nodes.slice(0, 2), nodes.slice(2)]);
      if (step !== 55) continue;

      mesh.crash(at);
      mesh.restart(at);
      agents[at] = mesh.join(at, `agent${at}`, undefined, { resume: resumes[at]! });
    }
    mesh.network.heal();
    mesh.run(15_000);
  }

  /** An author signs a second frame for a place in its chain. */
  function fork(): void {
    const at = draw.pick(places);
    const { keys } = mesh.componentsOf(at);
    const own = draw.pick(readLog(mesh, at).frames.filter(({ author }) => author === agents[at]!.did));
    const content = { ...own, at: own.at + 1 };
    const frame = sealFrame(
      content,
      keys.sign(own.author, frameSigningBytes(content)),
      keys.hash,
    ) as Verified<Frame>;
    mesh
      .spaceAt((at + 1) % places.length)
      .give({ type: 'frame-received', from: mesh.peers[at]!.self, frame });
  }

  return { mesh, agents, entity, playRound, fork };
}

function readLog(mesh: DiskMesh, at: number) {
  const { store, keys } = mesh.componentsOf(at);
  const place = { mesh: mesh.peers[at]!.attachments()[0]!.mesh, space: commons, hash: keys.hash };
  return { ...place, ...readStoredLog(store, place) };
}

/** What release 0.6.0 makes of a node's log, with the sealed texts filled in. */
function replayWithOld(mesh: DiskMesh, at: number) {
  const { store, keys, vectors } = mesh.componentsOf(at);
  const { embed } = commonOf(vectors);
  const view = new old.GraphView({
    digest: (text) => toHex(keys.hash(utf8(text))),
    similarity: (a, b) => dot(embed(a), embed(b)),
  });
  view.learnOwners(readOwners(readVouchers(store), (node) => node));

  const replica = old.replayLog(
    readLog(mesh, at),
    (effect) => effect.type === 'frozen' && view.markForked(effect.author),
  );
  view.apply([...replica.entries()].map((entry) => mesh.spaceAt(at).texts.open(entry)));
  return { replica, view };
}

test.each(seeds)('seed %i: every node has the view of 0.6.0 after partitions, crashes and a fork', (seed) => {
  const { mesh, agents, entity, playRound, fork } = createHistory(seed, false);
  const filters: Crdt.GraphFilter[] = [
    { statuses: ['fact', 'contested', 'closed'] },
    { types: ['question'], thread: 'x' },
    { authors: [agents[1]!.did], after: `${agents[1]!.did}/c0` },
    { subject: 't\u0000', fromMs: mesh.peers[0]!.nowMs() + 2_000 },
    { predicate: 'p', statuses: ['hypothesis'] },
  ];

  for (let round = 0; round < 4; round++) {
    if (round === 2) fork();
    playRound();

    const { replica, view } = replayWithOld(mesh, 0);
    expect(replica.proofs()).toHaveLength(round < 2 ? 0 : 1);
    for (const at of places) {
      expect(mesh.spaceAt(at).replica.viewText()).toBe(replica.viewText());
      expect(mesh.spaceAt(at).graph.view.viewText()).toBe(view.viewText());
      expect(mesh.look(at, 'shared', { kind: 'counter', name: 'n' })).toEqual(
        mesh.look(3, 'shared', { kind: 'counter', name: 'n' }),
      );
      for (const filter of filters) {
        expect(mesh.look(at, 'graph', filter).items).toEqual(old.queryGraph(view, filter));
      }

      for (const ends of Array.from({ length: 10 }, () => ({ from: entity(), to: entity() }))) {
        expect(mesh.look(at, 'path', ends).items).toEqual(old.findPath(view, ends.from, ends.to) ?? []);
      }
    }
  }
});

test.each(seeds.slice(0, 3))(
  'seed %i: a query about an earlier time returns what it returned then',
  (seed) => {
    const { mesh, entity, playRound } = createHistory(seed);
    const queries = [
      ['graph', {}],
      ['graph', { statuses: ['fact', 'closed', 'contested'] }],
      ['graph', { subject: 's', predicate: 'p' }],
      ['graph', { ids: [entity()] }],
      ['graph', { relation: { kind: 'refines', to: entity() } }],
      ['belief', { subject: 's', predicate: 'p' }],
    ] as const;
    const askAll = (at: number, more = {}) =>
      queries.map(([what, filter]) => mesh.look(at, what, { ...filter, ...more }));

    const snapshots = Array.from({ length: 3 }, () => {
      playRound();
      return { asOfMs: mesh.peers[0]!.nowMs() - 1, answers: askAll(0) };
    });

    expect(snapshots[0]!.answers).not.toEqual(snapshots[2]!.answers);
    for (const { asOfMs, answers } of snapshots) {
      for (const at of [0, 3]) expect(askAll(at, { asOfMs })).toEqual(answers);
    }
  },
);
