/**
 * A year of the farm in virtual time, at the real thresholds, with views on disk and both retentions at 30 days. The clock
 * jumps six hours after each shift of rounds. All three agents are redeployed monthly, and the rover's host is replaced
 * three times.
 */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import {
  type AgentKey,
  type BoundDocument,
  connectSpace,
  createAgentKey,
  openMemory,
} from '../../../client.ts';
import { expireAgents } from '../../../node/maintenance/expire-agents.ts';
import { type AgingMesh, dayMs, sleep } from './aging-mesh.ts';
import { defineScout, farmSteps, grower } from './farm.ts';
import { allowJumps } from './jumping-clock.ts';

const retentionMs = 30 * dayMs;
const shiftsPerMonth = 122;
const monthsWithNewHost = [2, 5, 8];
/** Three at a time, their replacements, and two that measure a download. */
export const nodeCount = 8;

setFlagsFromString('--expose-gc');
const collectGarbage: () => void = runInNewContext('gc');

export class Year {
  readonly failures: string[] = [];
  /** The grower's, the drone's and the rover's. */
  readonly hosts = [0, 1, 2];
  round = 0;
  readonly #mesh: AgingMesh;
  readonly #jump: (ms: number) => void;
  readonly #roundsPerShift: number;
  /** One of so many rounds has the coalition and the vote. */
  readonly #teamEvery: number;
  /** The month in which each replica was deployed. */
  readonly #deployedIn = new Map<string, number>();
  /** Those that node 0 has written to. */
  readonly #buckets = new Set<string>();
  #agents: Awaited<ReturnType<AgingMesh['start']>>[] = [];
  #nextNode = 3;
  #shift = 0;
  #jobKey: AgentKey | undefined;
  #notes: BoundDocument | undefined;

  constructor(mesh: AgingMesh, roundCount: number, teamEvery: number) {
    this.#teamEvery = teamEvery;
    this.#mesh = mesh;
    this.#jump = allowJumps(mesh.world.kernel);
    this.#roundsPerShift = roundCount / 12 / shiftsPerMonth;
  }

  /** Returns the id of the document's space. */
  async begin(): Promise<string> {
    const mesh = this.#mesh;
    mesh.boot(...this.hosts);
    this.#watchBuckets();
    const clerk = await mesh.connect('clerk', 0);
    const reader = await mesh.connect('reader', 1, { kind: 'replica' });
    await sleep(5_000);

    const { space } = await connectSpace(clerk.agent, [reader.agent.did], { goal: 'Notes' });
    this.#notes = openMemory(clerk.agent, space.id).document('notes');
    this.#jobKey = await createAgentKey();
    return space.id;
  }

  async playMonth(month: number) {
    const before = process.cpuUsage();
    await this.#redeploy(month);
    for (let shift = 0; shift < shiftsPerMonth; shift++) await this.#playShift();
    const { user, system } = process.cpuUsage(before);

    await sleep(120_000);
    const idleBytes = Math.round(await this.#mesh.measureIdle(240));
    collectGarbage();
    return {
      cpuMs: Math.round((user + system) / 1_000),
      heapBytes: process.memoryUsage().heapUsed,
      idleBytes,
    };
  }

  /** The rows of the graph that an empty node fetches. The residue belongs to replicas that left before the retention. */
  async measureDownload(month: number) {
    const mesh = this.#mesh;
    const node = this.#nextNode++;
    mesh.boot(node);
    await sleep(30_000);

    const isOld = (part: string) => (this.#deployedIn.get(part) ?? month) < month - 1;
    const sizes = { downloadBytes: 0, residueBytes: 0 };
    for (const { key, value } of mesh.backUp(node)) {
      sizes[key.split('/').some(isOld) ? 'residueBytes' : 'downloadBytes'] += key.length + value!.length;
    }

    const standing = mesh.standing(node);
    mesh.discard(node);
    return { ...sizes, standing };
  }

  /** The rows and bytes of each bucket of node 0. They show what grows. */
  measureStore(): Record<string, readonly [number, number]> {
    const sizes = [...this.#buckets].sort().map((bucket) => {
      const rows = this.#mesh.rows(0, bucket);
      const bytes = rows.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
      return [bucket, [rows.length, bytes]];
    });
    return Object.fromEntries(sizes);
  }

  #watchBuckets(): void {
    const store = this.#mesh.place(0).store!;
    const commit = store.commit.bind(store);
    store.commit = (writes, ...rest) => {
      for (const { bucket } of writes) this.#buckets.add(bucket);
      commit(writes, ...rest);
    };
  }

  async #redeploy(month: number): Promise<void> {
    const mesh = this.#mesh;
    for (const agent of this.#agents) await agent.stop(100);

    if (monthsWithNewHost.includes(month)) {
      await sleep(5_000);
      mesh.discard(this.hosts.pop()!);
      this.hosts.push(this.#nextNode);
      mesh.boot(this.#nextNode++);
      await sleep(60_000);
    }

    const definitions = [grower, defineScout('drone', 0.9), defineScout('rover', 0.6)];
    this.#agents = await Promise.all(
      definitions.map((definition, at) => mesh.start(definition, this.hosts[at]!)),
    );
    for (const { did } of this.#agents) this.#deployedIn.set(did, month);
    await sleep(5_000);
  }

  async #playShift(): Promise<void> {
    const end = Math.round(++this.#shift * this.#roundsPerShift);
    for (; this.round < end; this.round++) {
      const { claim, trace } = farmSteps;
      const steps = this.round % this.#teamEvery === 0 ? farmSteps : { claim, trace };
      for (const [name, step] of Object.entries(steps)) {
        await this.#attempt(name, step(this.#agents[0]!, this.round));
      }
      this.#notes!.doc.getMap('m').set('round', this.round);
      await this.#attempt('document', this.#notes!.settled());
    }

    await this.#attempt('scheduled job', this.#runJob());
    await sleep(1_000);
    this.#jump(dayMs / 4);
    await sleep(3_000);
    for (const node of this.hosts) this.#maintain(node);
  }

  async #runJob(): Promise<void> {
    const { graph, memory, stop } = await this.#mesh.connect('backup', 1, { key: this.#jobKey });
    await graph.claim(`Backup ${this.#shift} is done`, { expiresInMs: 3_600_000 });
    await memory.counter('backups').add(1);
    await stop();
  }

  /** What a real node does every hour. */
  #maintain(node: number): void {
    const mesh = this.#mesh;
    const fromMs = Date.now() - retentionMs;
    const retention = { agentsFromMs: 0, historyFromMs: fromMs, hasGraphRetention: true };

    mesh.maintain(node, retentionMs);
    expireAgents(mesh.peer(node), mesh.place(node).store!, retention);
    for (let count = 1; count > 0;) count = mesh.peer(node).agents.expireHistory(fromMs);
  }

  async #attempt(name: string, work: Promise<unknown>): Promise<void> {
    await work.catch((error) => this.failures.push(`${name} in round ${this.round}: ${error}`));
  }
}
