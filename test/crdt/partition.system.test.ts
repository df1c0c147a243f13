/**
 * Ten replicas on a simulated network: random writes, partitions, loss, restarts, and two forged epochs in each
 * run. After healing, all views are byte-equal within five seconds of virtual time.
 */

import { describe, expect, test } from 'vitest';
import { clientOfEpoch, writeUpdate } from '../../crdt/frames/index.ts';
import { toForkProofRecord, verifyForkProof } from '../../crdt/index.ts';
import type { Did } from '../../protocol/brand.ts';
import { RandomStream } from '../../sim/clock/random.ts';
import { isLong } from '../tiers.ts';
import {
  drawEpoch,
  hash,
  keyedHash,
  MemoryRows,
  makeEd25519,
  members,
  mesh,
  type Outgoing,
  type Signing,
  signFrame,
  space,
  TestNode,
} from './harness.ts';

const nodeCount = 10;
const healMs = 5_000;
const runCount = isLong ? 400 : 6;

interface Delivery {
  readonly dueAtMs: number;
  readonly order: number;
  readonly from: number;
  readonly to: number;
  readonly outgoing: Outgoing;
}

/** Ten nodes, one clock, one network that loses, delays and splits. */
class Network {
  nowMs = 1_000_000;
  lossShare = 0.1;
  sides: readonly number[] = Array(nodeCount).fill(0);
  readonly nodes: TestNode[];
  readonly authors: Did[];
  private readonly draw: RandomStream;
  readonly signing: Signing;
  private readonly rows: MemoryRows[];
  private deliveries: Delivery[] = [];
  private order = 0;

  constructor(draw: RandomStream, signing: Signing) {
    this.draw = draw;
    this.signing = signing;
    this.rows = Array.from({ length: nodeCount }, () => new MemoryRows());
    this.authors = Array.from({ length: nodeCount }, (_, i) => signing.didOf(`author-${i}`));
    this.nodes = this.rows.map((_, i) => this.start(i));
    this.nodes.forEach((_, i) => {
      this.openWriter(i);
    });
  }

  private start(i: number): TestNode {
    const { nowMs, signing } = this;
    const init = { summaryIntervalMaxMs: 2_000 };
    return new TestNode(`node-${i}`, { rows: this.rows[i]!, nowMs, signing, init });
  }

  private openWriter(i: number): void {
    this.nodes[i]!.give({ type: 'open-writer', author: this.authors[i]!, freshEpoch: drawEpoch(this.draw) });
  }

  /** The process is gone; the rows stay. What was on the wire to it is lost. */
  restart(i: number): void {
    if (this.draw.chance(0.3)) this.nodes[i]!.give({ type: 'close-writer', author: this.authors[i]! });
    this.deliveries = this.deliveries.filter((delivery) => delivery.to !== i);
    this.nodes[i] = this.start(i);
    this.openWriter(i);
  }

  write(i: number): void {
    const key = `e/${this.draw.below(20)}`;
    const claim = { type: 'fact', text: key, subject: 's', predicate: key, value: this.draw.below(3) };
    const value = this.draw.chance(0.15) ? undefined : claim;
    this.nodes[i]!.edit(this.authors[i]!, [{ key, value }]);
    if (this.draw.chance(0.7)) return;
    const target = `${this.draw.pick(this.authors)}/${this.draw.below(20)}`;
    this.nodes[i]!.edit(this.authors[i]!, [{ key: `a/${target}`, value: { target, stance: 'support' } }]);
  }

  /** One step of ten ms: timers, sends, deliveries. */
  tick(): void {
    this.nowMs += 10;
    this.nodes.forEach((node, i) => {
      node.nowMs = this.nowMs;
      if (node.timerDueAtMs <= this.nowMs) node.fireTimer();
      for (const outgoing of node.outbox.splice(0)) this.send(i, outgoing);
    });
    const due = this.deliveries.filter((delivery) => delivery.dueAtMs <= this.nowMs);
    this.deliveries = this.deliveries.filter((delivery) => delivery.dueAtMs > this.nowMs);
    due.sort((a, b) => a.dueAtMs - b.dueAtMs || a.order - b.order);
    for (const { from, to, outgoing } of due) this.nodes[to]!.take(this.nodes[from]!, outgoing);
  }

  private send(from: number, outgoing: Outgoing): void {
    const { effect } = outgoing;
    const target = 'to' in effect ? this.nodes.findIndex((node) => node.node === effect.to) : -1;
    const others = this.nodes.map((_, i) => i).filter((i) => i !== from);
    // A summary goes to two members, and to one when others compared meanwhile, as the runtime does.
    let told = others.length;
    if (effect.type === 'send-summary') told = (effect.heardCount ?? 0) < 2 ? 2 : 1;
    const receivers = target >= 0 ? [target] : this.draw.shuffle([...others]).slice(0, told);
    for (const to of receivers) {
      if (this.sides[from] !== this.sides[to] || this.draw.chance(this.lossShare)) continue;
      const dueAtMs = this.nowMs + 5 + this.draw.below(200);
      this.deliveries.push({ dueAtMs, order: this.order++, from, to, outgoing });
    }
  }

  heal(): void {
    this.sides = Array(nodeCount).fill(0);
    this.lossShare = 0;
  }

  isEqual(): boolean {
    const headsOf = (node: TestNode) => JSON.stringify(node.replica.heads());
    const heads = headsOf(this.nodes[0]!);
    // Other heads are another view, and cheaper to see.
    if (this.nodes.some((node) => headsOf(node) !== heads)) return false;
    const text = this.nodes[0]!.replica.viewText();
    return this.nodes.every((node) => node.replica.viewText() === text);
  }
}

/** What happened in all runs: a run in which nothing happens would show nothing. */
const met = { partitions: 0, restarts: 0, conflicts: 0, slowestMs: 0 };

/** Sign two branches of one epoch, and give one to each side. */
function forge(network: Network, draw: RandomStream, name: string): { author: Did; prefix: number } {
  const author = network.signing.didOf(name);
  const epoch = drawEpoch(draw);
  const prefix = draw.below(6);
  const receivers = draw.shuffle(network.nodes.map((_, i) => i));
  let prev = '';
  const make = (seq: number, before: string, key: string) => {
    const state = { client: clientOfEpoch(epoch), endClock: seq, find: () => undefined };
    const update = writeUpdate(state, [{ key, value: seq }])!;
    const at = network.nowMs + seq;
    const content = { mesh, space, author, epoch, seq, prev: before, members, at, update };
    return signFrame(content, network.signing);
  };
  const give = (i: number, frame: ReturnType<typeof make>) =>
    network.nodes[i]!.give({ type: 'frame-received', from: network.nodes[i]!.node, frame });
  for (let seq = 0; seq < prefix; seq++) {
    const frame = make(seq, prev, `common${seq}`);
    prev = Buffer.from(frame.hash).toString('hex');
    for (const i of receivers.slice(0, 6)) give(i, frame);
  }
  for (const [side, members_] of [receivers.slice(0, 3), receivers.slice(3, 6)].entries()) {
    let before = prev;
    for (let seq = prefix; seq < prefix + 1 + draw.below(5); seq++) {
      const frame = make(seq, before, `side${side}-${seq}`);
      before = Buffer.from(frame.hash).toString('hex');
      for (const i of members_) give(i, frame);
    }
  }
  return { author, prefix };
}

function run(seed: number, signing: Signing): number {
  const draw = RandomStream.fromSeed(seed);
  const network = new Network(draw, signing);
  const forged: { author: Did; prefix: number }[] = [];
  for (let step = 0; step < 1_500; step++) {
    if (draw.chance(0.3)) network.write(draw.below(nodeCount));
    if (draw.chance(0.004)) {
      network.sides = network.sides.map(() => draw.below(2));
      met.partitions += 1;
    }
    if (draw.chance(0.003)) {
      network.restart(draw.below(nodeCount));
      met.restarts += 1;
    }
    if (step === 400 || step === 900) forged.push(forge(network, draw, `forger-${step}`));
    network.tick();
  }
  // Half of the partitions last long after the last word: by then, replicas compare rarely.
  if (seed % 2 === 0) for (let step = 0; step < 2_000; step++) network.tick();
  network.heal();
  const healedAtMs = network.nowMs;
  while (!network.isEqual() || network.nowMs - healedAtMs < 1_000) {
    network.tick();
    if (network.nowMs - healedAtMs > healMs) break;
  }
  const tookMs = network.nowMs - healedAtMs;
  expect(network.isEqual(), `seed ${seed}: not equal ${tookMs} ms after healing`).toBe(true);
  expect(tookMs).toBeLessThanOrEqual(healMs);
  const told = network.nodes.map((node) => ({ entries: node.toldText(), graph: node.graph() }));
  const graphText = told[0]!.graph.viewText();
  for (const { entries, graph } of told) {
    expect(entries === told[0]!.entries, `seed ${seed}: told other entries`).toBe(true);
    expect(graph.viewText() === graphText, `seed ${seed}: another graph`).toBe(true);
  }
  met.conflicts += told[0]!.graph.listConflicts().length;
  met.slowestMs = Math.max(met.slowestMs, tookMs);
  for (const { author, prefix } of forged) {
    for (const node of network.nodes) {
      const head = node.replica.heads().find((head) => head.author === author);
      expect(head, `seed ${seed}`).toMatchObject({ seq: prefix - 1, isFrozen: true });
      const kept = [...node.replica.entries()].filter((entry) => entry.author === author);
      expect(kept.map((entry) => entry.key).sort()).toEqual(
        Array.from({ length: prefix }, (_, seq) => `common${seq}`),
      );
      const proof = node.replica.proofs().find((forkProof) => forkProof.left.author === author)!;
      const record = JSON.parse(JSON.stringify(toForkProofRecord(proof)));
      expect(verifyForkProof(record, hash, signing.verify).ok).toBe(true);
      record.frames[0].at += 1;
      expect(verifyForkProof(record, hash, signing.verify).ok).toBe(false);
    }
  }
  return tookMs;
}

describe('ten replicas', () => {
  test(`${runCount} runs with partitions, restarts and two forged epochs each: byte-equal views within 5 s of healing`, {
    timeout: 36_000_000,
  }, () => {
    for (let seed = 1; seed <= runCount; seed++) run(seed, keyedHash);
    expect(met.partitions).toBeGreaterThan(runCount);
    expect(met.restarts).toBeGreaterThan(runCount);
    expect(met.conflicts).toBeGreaterThan(runCount);
    console.log(`slowest agreement: ${met.slowestMs} ms after healing`);
  });

  test('the same with Ed25519: what a replica takes in from another is verified with real keys', () => {
    run(1, makeEd25519());
  });
});
