/** Plays one seeded history in which running agents lose their nodes, and compares every node with the paper. */
import { type BoundDocument, connectSpace, openMemory } from '../../../client.ts';
import type { CompactionThresholds } from '../../../node/runtime/graph/index.ts';
import { RandomStream } from '../../../sim/clock/random.ts';
import { AcknowledgedWrites, compare, type Mover, valueKinds } from './acknowledged-writes.ts';
import { type AgingMesh, playMesh, type Release, sleep, thisRelease, type Visitor } from './aging-mesh.ts';
import { readDocument } from './answers.ts';
import type { Draw } from './operations.ts';

/**
 * In each round a node is cut off, takes writes, and crashes, so that its agents fail over. `skewed` adds clocks that
 * differ. In `restore`, the node returns to a backup instead. In `gone`, the last node never returns. In `upgrade`, one
 * node runs the last release, and is upgraded at the end.
 */
export const movingProfiles = ['failover', 'skewed', 'restore', 'gone', 'upgrade'] as const;

export interface MovingHistoryInit {
  readonly seed: number;
  readonly profile: (typeof movingProfiles)[number];
  readonly thresholds: CompactionThresholds;
  readonly isOnDisk: boolean;
  readonly lastRelease: Release;
}

const hosts = [0, 1, 2];
/** It has a member of the document's space, and a local copy. */
const readerNode = 3;
const newNode = 4;
const roundCount = 3;
const settleMs = 8_000;

export function playMovingHistory(init: MovingHistoryInit) {
  const releases = [
    ...hosts.map(() => thisRelease),
    init.profile === 'upgrade' ? init.lastRelease : thisRelease,
  ];
  const skewsMs = init.profile === 'skewed' ? [0, -4_000, 2_000, 0, 0] : undefined;
  const isOnDisk = init.isOnDisk || init.profile === 'upgrade';
  return playMesh({ ...init, nodes: 5, releases, skewsMs, isOnDisk }, (mesh) =>
    new MovingHistory(mesh, init, releases).play(),
  );
}

class MovingHistory {
  readonly #mesh: AgingMesh;
  readonly #profile: MovingHistoryInit['profile'];
  readonly #releases: Release[];
  readonly #draw: Draw;
  readonly #writes: AcknowledgedWrites;
  readonly #visitors: Visitor[] = [];
  #document: BoundDocument | undefined;
  #goneNode: number | undefined;

  constructor(mesh: AgingMesh, { seed, profile }: MovingHistoryInit, releases: Release[]) {
    const random = RandomStream.fromSeed(seed).split(profile);
    this.#mesh = mesh;
    this.#profile = profile;
    this.#releases = releases;
    this.#draw = (count) => Math.floor(random.unit() * count);
    this.#writes = new AcknowledgedWrites(this.#draw);
  }

  async play() {
    const mesh = this.#mesh;
    mesh.boot(...hosts, readerNode);
    await sleep(3_000);

    for (const at of [0, 1, 2, 0]) {
      const spareNodes = this.#profile === 'restore' ? [] : [(at + 1) % 3, (at + 2) % 3];
      this.#visitors.push(await mesh.connect(`agent${this.#visitors.length}`, at, { spareNodes }));
    }
    const reader = await mesh.connect('reader', readerNode, { kind: 'replica' });
    await sleep(2_000);

    const { agent } = this.#visitors[0]!;
    const { space } = await connectSpace(agent, [reader.agent.did], { goal: 'Notes' });
    this.#document = openMemory(agent, space.id).document('notes');
    const copy = await reader.memory.follow();
    await this.#document.ready;

    for (let round = 1; round <= roundCount; round++) await this.#playRound(round === roundCount);
    await sleep(settleMs);

    if (this.#profile === 'upgrade') {
      mesh.crash(readerNode);
      this.#releases[readerNode] = thisRelease;
      mesh.boot(readerNode);
    }
    mesh.boot(newNode);
    await sleep(2 * settleMs);

    const writes = this.#writes;
    const typed = Object.keys(readDocument(mesh.space(readerNode, space.id)));
    const differences = [
      ...writes.problems,
      ...[...hosts, readerNode, newNode].flatMap((node) =>
        node === this.#goneNode ? [] : this.#compareNode(node),
      ),
      ...writes.compareClaims(copy.query({ limit: 1_000 })).map((line) => `the local copy, ${line}`),
      ...compare('the document', typed.sort(), writes.typedKeys.toSorted()),
    ];
    return { differences, claimCount: writes.beliefs.claims.length };
  }

  #compareNode(node: number): string[] {
    const writes = this.#writes;
    const space = this.#mesh.space(node);
    const earlier = space.viewAt(Date.now() - settleMs);
    earlier.select({}, Number.POSITIVE_INFINITY);

    const ofViews = [space.graph.view, earlier.view].flatMap((view, isEarlier) =>
      [
        ...writes.compareClaims(Array.from(view.nodes.keys(), (id) => view.find(id)!)),
        ...writes.compareBeliefs(view),
      ].map((line) => (isEarlier ? `earlier ${line}` : line)),
    );
    return [...writes.compareValues(space), ...ofViews].map((line) => `node ${node}, ${line}`);
  }

  async #playRound(isLast: boolean): Promise<void> {
    const mesh = this.#mesh;
    const { node } = this.#moverAt(this.#draw(2) * this.#draw(this.#visitors.length));
    const backup = mesh.backUp(node);
    await this.#work(14);

    // Writes that have reached no other node would be lost with the disk.
    const isForGood = isLast && this.#profile === 'gone';
    if (this.#profile === 'restore' || isForGood) await sleep(settleMs);
    const others = [...hosts, readerNode].filter((host) => host !== node);
    if (this.#draw(4) > 0) mesh.split([node], others);

    if (this.#profile === 'restore') {
      mesh.markRestored(node);
      mesh.restore(node, backup);
    } else {
      await this.#work(14, isForGood ? valueKinds : undefined);
      await this.#crashDuringWrite(node);
    }

    await sleep(1_500);
    await this.#work(16);
    if (isForGood) await this.#giveUp(node);
    else if (this.#profile !== 'restore') mesh.boot(node);

    mesh.heal();
    await sleep(this.#draw(8) === 0 ? 80_000 : this.#draw(4_000));
  }

  async #crashDuringWrite(node: number): Promise<void> {
    const mover = this.#visitors.map((_, at) => this.#moverAt(at)).find((mover) => mover.node === node);
    if (mover !== undefined && this.#draw(2) === 0) {
      void Promise.allSettled([this.#writes.write(mover, this.#draw(2) === 0 ? 'counter' : 'trace')]);
      await sleep(this.#draw(2));
    }
    this.#mesh.crash(node);
  }

  /** An agent brings each entry along with its next write of it. */
  async #giveUp(node: number): Promise<void> {
    this.#goneNode = node;
    for (const at of this.#visitors.keys()) {
      for (const kind of valueKinds) await this.#writes.write(this.#moverAt(at), kind);
    }
  }

  async #work(steps: number, kinds?: typeof valueKinds): Promise<void> {
    for (let step = 0; step < steps; step++) {
      const at = this.#draw(this.#visitors.length);
      while (!this.#visitors[at]!.agent.isUp) await sleep(100);

      await this.#writes.write(this.#moverAt(at), kinds?.[this.#draw(kinds.length)]);
      await sleep(10 + this.#draw(120));
    }
  }

  #moverAt(at: number): Mover {
    const visitor = this.#visitors[at]!;
    const node = hosts.find((host) => this.#mesh.place(host).node === visitor.agent.node)!;
    const document = at === 0 ? this.#document : undefined;
    const mesh = this.#mesh;
    return {
      name: `agent${at}`,
      visitor,
      node,
      document,
      get view() {
        mesh.peer(node).memory.look('heads', { space: 'commons' }, undefined, 1);
        return mesh.space(node).graph.view;
      },
    };
  }
}
