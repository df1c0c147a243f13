/** Plays one seeded history of writes and faults on four nodes, and records what they answer. */
import * as Y from 'yjs';
import { type AgentKey, connectSpace, createAgentKey, openMemory } from '../../../client.ts';
import type { CompactionThresholds } from '../../../node/runtime/graph/index.ts';
import type { Write } from '../../../protocol/ports.ts';
import { RandomStream } from '../../../sim/clock/random.ts';
import { type AgingMesh, playMesh, sleep, type Visitor, type VisitorInit } from './aging-mesh.ts';
import { type Answers, readAnswers, readCopy, readDocument } from './answers.ts';
import { type Draw, Operations } from './operations.ts';

/**
 * Each has two replicas, a hosted agent, a local copy, a restart and a new node. `large` adds large and non-Latin values,
 * `skew` clocks that differ, `cron` short connections, `away` crashes, restored backups and a long absence, `moves`
 * partitions and an agent that changes nodes, and `redeploy` replaced replicas.
 */
export const profiles = ['large', 'skew', 'cron', 'away', 'moves', 'redeploy', 'all'] as const;
export type Profile = (typeof profiles)[number];

export interface HistoryInit {
  readonly seed: number;
  readonly profile: Profile;
  readonly steps: number;
  readonly thresholds: CompactionThresholds;
  readonly retentionMs: number;
  readonly isOnDisk: boolean;
}

interface Writer {
  readonly name: string;
  readonly kind?: VisitorInit['kind'];
  node: number;
  key?: AgentKey | undefined;
  resume?: string | undefined;
  visitor?: Visitor | undefined;
}

const stepMs = 250;
const settleMs = 8_000;

export function playHistory(init: HistoryInit) {
  const skewsMs = ['skew', 'all'].includes(init.profile) ? [0, -4_000, 2_000, 0] : undefined;
  return playMesh({ ...init, nodes: 4, skewsMs }, (mesh) => new History(mesh, init).play());
}

class History {
  readonly #mesh: AgingMesh;
  readonly #init: HistoryInit;
  readonly #draw: Draw;
  readonly #keys: AgentKey[] = [];
  readonly #rover: Writer = { name: 'rover', node: 1 };
  readonly #writers: readonly Writer[] = [
    { name: 'twin', node: 0, kind: 'replica' },
    { name: 'twin', node: 1, kind: 'replica' },
    { name: 'cron', node: 0 },
    { name: 'guest', node: 1, kind: 'hosted' },
    this.#rover,
  ];
  /** By place and time. */
  readonly #answers = new Map<string, Answers>();
  #dueAtMs = Date.now();
  #isSplit = false;
  #splitAtMs = 0;
  #backup: readonly Write[] = [];

  constructor(mesh: AgingMesh, init: HistoryInit) {
    const random = RandomStream.fromSeed(init.seed).split(init.profile);
    this.#mesh = mesh;
    this.#init = init;
    this.#draw = (count) => Math.floor(random.unit() * count);
  }

  async play() {
    const mesh = this.#mesh;
    while (this.#keys.length < 30) this.#keys.push(await createAgentKey());
    mesh.boot(0, 1, 2);
    await this.#pass(3_000);

    for (const writer of this.#writers) await this.#enter(writer);
    const left = await mesh.connect('left', 0, { key: this.#keys.pop() });
    const right = await mesh.connect('right', 1, { key: this.#keys.pop(), kind: 'replica' });
    await this.#pass(3_000);

    const { space } = await connectSpace(left.agent, [right.agent.did], { goal: 'Notes' });
    await this.#pass(3_000);

    const copy = await left.memory.follow();
    const documents = [left, right].map(({ agent }, at) => {
      const doc = Object.assign(new Y.Doc(), { clientID: at + 1 });
      return openMemory(agent, space.id).document('notes', { doc });
    });
    const operations = new Operations(this.#draw, documents, this.#has('large'));
    for (let step = 0; step < this.#init.steps; step++) await this.#step(step, operations);

    mesh.heal();
    if (this.#has('away')) mesh.boot(2);
    await this.#pass(2 * settleMs);
    this.#answers.set('the local copy', readCopy(copy, operations.labels));
    this.#answers.set('the node of the copy', readAnswers(mesh.space(0), operations.labels));

    for (const document of [copy, ...documents]) document.close();
    for (const replica of [left, right, ...this.#writers.map(({ visitor }) => visitor)]) {
      await replica?.stop();
    }
    await this.#pass(3_000);
    return this.#finish(space.id, operations);
  }

  /** All nodes restart, and an empty one joins. */
  async #finish(space: string, { labels, hasDocumentEdits }: Operations) {
    const mesh = this.#mesh;
    await mesh.skipDays(this.#has('redeploy') ? 2 : 0, 0, 1, 2);
    for (const node of [0, 1]) mesh.maintain(node, this.#init.retentionMs);
    mesh.boot(3);
    await sleep(2 * settleMs);

    // A short history may never edit the document.
    for (const node of hasDocumentEdits ? [0, 1] : []) {
      this.#answers.set(`the document on node ${node}`, readDocument(mesh.space(node, space)));
    }
    const spaces = [0, 1, 2, 3].map((node) => mesh.space(node));
    return {
      answers: this.#answers,
      last: spaces.map((memorySpace) => readAnswers(memorySpace, labels)),
      isInStep: new Set(spaces.map(({ replica }) => JSON.stringify(replica.heads()))).size === 1,
      idleBytes: await mesh.measureIdle(),
      checkpointCount: mesh.rows(0, 'checkpoint').length,
    };
  }

  async #step(number: number, operations: Operations): Promise<void> {
    await this.#disturb(number);

    const writer = this.#writers[this.#draw(this.#writers.length + 1)] ?? this.#rover;
    const visitor = await this.#enter(writer);
    operations.labels.set(visitor.agent.did, writer.name);
    const side = this.#isSplit ? { splitAtMs: this.#splitAtMs, node: writer.node } : undefined;
    await operations
      .run({ number, atMs: this.#dueAtMs, writer: writer.name, visitor, side })
      .catch((error) => this.#answers.set(`step ${number}`, { refusal: error.code ?? String(error) }));

    if (this.#draw(3) === 0) {
      await Promise.all(Array.from({ length: 6 }, () => visitor.memory.counter('5').add(1)));
    }
    if (this.#has('cron') && writer.name === 'cron' && this.#draw(4) > 0) leave(writer);
    await this.#pass(stepMs);

    if (number % 5 < 4) return;
    for (const node of [0, 1]) {
      const space = this.#mesh.space(node);
      if (space) this.#answers.set(`node ${node} at step ${number}`, readAnswers(space, operations.labels));
    }
  }

  async #disturb(step: number): Promise<void> {
    const mesh = this.#mesh;
    const roll = this.#draw(100);
    const node = this.#draw(2);
    const isWhole = !this.#isSplit;

    if (this.#has('away') && step === this.#init.steps / 4) {
      mesh.crash(2);
      await this.#pass(settleMs);
    }
    if (step % 40 === 20) this.#backup = mesh.backUp(0);

    if (roll === 0 && this.#has('away') && isWhole) await this.#restart(node, mesh.backUp(node));
    if (roll >= 1 && roll < 4 && this.#has('moves')) await this.#toggleSplit();
    if (roll >= 4 && roll < 9 && this.#has('moves')) await this.#moveRover();
    if (roll >= 9 && roll < 11 && this.#has('redeploy') && isWhole) {
      await this.#redeploy(this.#writers[node]!);
    }
    if (roll >= 11 && roll < 13 && this.#has('away') && isWhole) await this.#restart(0, this.#backup);
    if (roll >= 92) this.#maintain(node);
    if (roll >= 97) mesh.peer(node).memory.upkeep.deleteHistory();
  }

  /** A retention must be longer than a partition between writers, so it grows with the partition. */
  #maintain(node: number): void {
    const { retentionMs } = this.#init;
    const splitMs = this.#isSplit && retentionMs > 0 ? Date.now() - this.#splitAtMs : 0;
    this.#mesh.maintain(node, retentionMs + splitMs);
    if (this.#isSplit) this.#suspendRetention();
  }

  /** Until the next upkeep, the compactions that writes cause omit nothing. */
  #suspendRetention(): void {
    for (const node of [0, 1]) this.#mesh.peer(node).memory.upkeep.retentionMs = 0;
  }

  /** The upkeep runs before the node has heard from any peer. */
  async #restart(node: number, rows: readonly Write[]): Promise<void> {
    for (const writer of this.#writers) if (writer.node === node) leave(writer);
    this.#mesh.restore(node, rows);
    if (this.#init.isOnDisk) this.#mesh.maintain(node, this.#init.retentionMs);
    await this.#pass(settleMs);
  }

  async #toggleSplit(): Promise<void> {
    this.#isSplit = !this.#isSplit;
    this.#splitAtMs = Date.now();
    this.#suspendRetention();
    if (this.#isSplit) this.#mesh.split([0, 2, 3], [1]);
    else this.#mesh.heal();
    await this.#pass(settleMs);
  }

  async #moveRover(): Promise<void> {
    leave(this.#rover);
    this.#rover.node = 1 - this.#rover.node;
    // Attachments are ordered by the clocks of their nodes.
    await this.#pass(5_000);
  }

  async #redeploy(writer: Writer): Promise<void> {
    await writer.visitor?.stop();
    writer.visitor = undefined;
    writer.key = undefined;
    await this.#enter(writer);
    await this.#pass(3_000);
  }

  async #enter(writer: Writer): Promise<Visitor> {
    writer.key ??= this.#keys.pop();
    writer.visitor ??= await this.#mesh.connect(writer.name, writer.node, writer);
    writer.resume ??= writer.visitor.agent.resume;
    return writer.visitor;
  }

  #has(profile: Profile): boolean {
    return this.#init.profile === profile || this.#init.profile === 'all';
  }

  /** Each step has a fixed time, so that all runs make the same history. */
  #pass(ms: number): Promise<void> {
    this.#dueAtMs += ms;
    return sleep(this.#dueAtMs - Date.now());
  }
}

function leave(writer: Writer): void {
  writer.visitor?.agent.close();
  writer.visitor = undefined;
}
