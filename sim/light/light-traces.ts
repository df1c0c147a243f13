/**
 * Traces in the light mode, at constant cost per deposit and per location sensed. Agents that no fault separates share
 * one replica, which keeps decaying sums. A deposit reaches each replica as one packet, which is retried if it is lost.
 * Its author senses it at once.
 */
import { TraceView, traceAmountMax, vanishedBelow } from '../../crdt/index.ts';
import type { Did } from '../../protocol/brand.ts';
import { compareText } from '../../protocol/bytes.ts';
import type { Refusal } from '../../protocol/errors.ts';
import type { EdgeMessageOf } from '../../protocol/messages.ts';
import type { FaultRule } from '../network/faults.ts';

interface Decaying {
  amount: number;
  atMs: number;
  readonly halfLifeMs: number;
}

/** An author's whole trace after a deposit. It replaces the previous version in each replica. */
export interface TraceVersion extends Readonly<Decaying> {
  readonly trace: AuthorTrace;
  readonly number: number;
}

interface AuthorTrace {
  readonly cell: Cell;
  readonly author: number;
  latest: TraceVersion | undefined;
  /** The version that each replica has. */
  readonly applied: (TraceVersion | undefined)[];
}

/** The traces of one kind at one location. */
interface Cell {
  readonly location: string;
  readonly kind: string;
  readonly dids: readonly Did[];
  readonly byAuthor: Map<number, AuthorTrace>;
  /** For each replica, one sum per half-life. */
  readonly sums: (Decaying & { count: number })[][];
}

interface Space {
  readonly byLocation: Map<string, Cell[]>;
  /** Cached results of prefix searches. */
  readonly byPrefix: Map<string, readonly Cell[]>;
}

/** The same limit as on a node. */
const sensedMax = 1_000;
const prefixesMax = 10_000;

export class LightTraces {
  /** The agents of each replica. */
  readonly replicas: readonly (readonly number[])[];
  readonly #replicaOf: Int32Array;
  /** For each author, the traces whose latest version its own replica lacks: their number, and one of them if known. */
  readonly #pendingCounts: Int32Array;
  readonly #pending: (AuthorTrace | undefined)[];
  readonly #dids: readonly Did[];
  readonly #commons: Space = { byLocation: new Map(), byPrefix: new Map() };
  readonly #spaces = new Map<string, Space>();

  constructor(dids: readonly Did[], faults: readonly FaultRule[]) {
    this.#dids = dids;
    this.replicas = groupAgents(dids.length, faults);
    this.#replicaOf = new Int32Array(dids.length);
    this.#pendingCounts = new Int32Array(dids.length);
    this.#pending = dids.map(() => undefined);
    this.replicas.forEach((agents, replica) => {
      for (const agent of agents) this.#replicaOf[agent] = replica;
    });
  }

  /** Returns the author's new version, which the caller sends to the replicas, or the error that a node would give. */
  deposit(author: number, deposit: EdgeMessageOf<'deposit'>, nowMs: number): TraceVersion | Refusal {
    const { location, kind, halfLifeMs } = deposit;
    const space = this.#spaceOf(deposit.space);
    let cell = space.byLocation.get(location)?.find((cell) => cell.kind === kind);
    if (!Number.isFinite(deposit.amount) || !cell?.sums[0]?.some((sum) => sum.halfLifeMs === halfLifeMs)) {
      const checked = new TraceView().deposit(this.#dids[author]!, deposit, nowMs);
      if (!checked.ok) return checked.refusal;
    }
    if (cell === undefined) {
      cell = { location, kind, dids: this.#dids, byAuthor: new Map(), sums: this.replicas.map(() => []) };
      space.byLocation.set(location, [...(space.byLocation.get(location) ?? []), cell]);
      space.byPrefix.clear();
    }
    let trace = cell.byAuthor.get(author);
    if (trace === undefined) {
      trace = { cell, author, latest: undefined, applied: [undefined] };
      cell.byAuthor.set(author, trace);
    }
    if (trace.latest === trace.applied[this.#replicaOf[author]!]) this.#pendingCounts[author]!++;
    this.#pending[author] = trace;
    const amount = Math.max(
      -traceAmountMax,
      Math.min(traceAmountMax, strength(trace.latest, nowMs) + deposit.amount),
    );
    trace.latest = { amount, atMs: nowMs, halfLifeMs, trace, number: (trace.latest?.number ?? 0) + 1 };
    return trace.latest;
  }

  /** Whether the replica has this version or a later one. */
  has(replica: number, { trace, number }: TraceVersion): boolean {
    return (trace.applied[replica]?.number ?? 0) >= number;
  }

  apply(replica: number, version: TraceVersion, nowMs: number): void {
    if (this.has(replica, version)) return;
    const { cell, author, applied, latest } = version.trace;
    const sums = cell.sums[replica]!;
    const previous = applied[replica];
    addTo(sums, version, 1, nowMs);
    if (previous !== undefined) addTo(sums, previous, -1, nowMs);
    applied[replica] = version;
    if (version !== latest || replica !== this.#replicaOf[author]) return;
    this.#pendingCounts[author]!--;
    if (this.#pending[author] === version.trace) this.#pending[author] = undefined;
  }

  /** The agent's trace in the cell, if it may differ from the replica's. Avoids the map, which is rarely in the cache. */
  #findPending(agent: number, cell: Cell): AuthorTrace | undefined {
    const known = this.#pending[agent];
    if (known?.cell === cell) return known;
    return this.#pendingCounts[agent]! > (known === undefined ? 0 : 1) ? cell.byAuthor.get(agent) : undefined;
  }

  /** Strongest first, as on a node. */
  sense(
    agent: number,
    { space: id, location, prefix }: EdgeMessageOf<'sense'>,
    nowMs: number,
  ): readonly Sensed[] {
    const space = this.#spaceOf(id);
    const replica = this.#replicaOf[agent]!;
    const cells = prefix === true ? findByPrefix(space, location) : (space.byLocation.get(location) ?? []);
    // Allocate the exact size, because `push` would reserve 17 elements.
    const found = new Array<Sensed>(cells.length);
    let count = 0;
    for (const cell of cells) {
      let amount = 0;
      for (const sum of cell.sums[replica]!) amount += strength(sum, nowMs);
      const own = this.#findPending(agent, cell);
      if (own !== undefined && own.latest !== own.applied[replica]) {
        amount += strength(own.latest, nowMs) - strength(own.applied[replica], nowMs);
      }
      if (Math.abs(amount) < vanishedBelow) continue;
      found[count++] = new Sensed(cell, amount, agent, replica, nowMs);
    }
    if (count < found.length) found.length = count;
    // Most results have one or two entries, for which `sort` would cost more than the rest of the request.
    if (found.length > 2) found.sort(strongestFirst);
    else if (found.length === 2 && strongestFirst(found[0]!, found[1]!) > 0) return [found[1]!, found[0]!];
    return found.length > sensedMax ? found.slice(0, sensedMax) : found;
  }

  #spaceOf(id: string | undefined): Space {
    if (id === undefined || id === 'commons') return this.#commons;
    if (!this.#spaces.has(id)) this.#spaces.set(id, { byLocation: new Map(), byPrefix: new Map() });
    return this.#spaces.get(id)!;
  }
}

class Sensed {
  readonly location: string;
  readonly kind: string;
  readonly amount: number;
  readonly #cell: Cell;
  readonly #agent: number;
  readonly #replica: number;
  readonly #atMs: number;

  constructor(cell: Cell, amount: number, agent: number, replica: number, atMs: number) {
    this.location = cell.location;
    this.kind = cell.kind;
    this.amount = amount;
    this.#cell = cell;
    this.#agent = agent;
    this.#replica = replica;
    this.#atMs = atMs;
  }

  /** Computed on demand, because it costs time in proportion to the number of agents. */
  get authors(): readonly Did[] {
    const isSensed = (author: number, { latest, applied }: AuthorTrace) =>
      Math.abs(strength(author === this.#agent ? latest : applied[this.#replica], this.#atMs)) >=
      vanishedBelow;
    return [...this.#cell.byAuthor]
      .filter(([author, trace]) => isSensed(author, trace))
      .map(([author]) => this.#cell.dids[author]!)
      .sort(compareText);
  }
}

function strongestFirst(a: Sensed, b: Sensed): number {
  return b.amount - a.amount || compareText(a.location, b.location) || compareText(a.kind, b.kind);
}

function strength(trace: Readonly<Decaying> | undefined, nowMs: number): number {
  if (trace === undefined) return 0;
  return trace.atMs === nowMs
    ? trace.amount
    : trace.amount * Math.exp(((trace.atMs - nowMs) * Math.LN2) / trace.halfLifeMs);
}

function addTo(sums: Cell['sums'][number], version: TraceVersion, sign: 1 | -1, nowMs: number): void {
  const { halfLifeMs } = version;
  let at = sums.findIndex((sum) => sum.halfLifeMs === halfLifeMs);
  if (at < 0) at = sums.push({ amount: 0, atMs: nowMs, halfLifeMs, count: 0 }) - 1;
  const sum = sums[at]!;
  sum.amount = strength(sum, nowMs) + sign * strength(version, nowMs);
  sum.atMs = nowMs;
  sum.count += sign;
  if (sum.count === 0) sums.splice(at, 1);
}

function findByPrefix({ byLocation, byPrefix }: Space, prefix: string): readonly Cell[] {
  const known = byPrefix.get(prefix);
  if (known !== undefined) return known;
  const cells = [...byLocation].flatMap(([location, there]) => (location.startsWith(prefix) ? there : []));
  if (byPrefix.size >= prefixesMax) byPrefix.clear();
  byPrefix.set(prefix, cells);
  return cells;
}

/** Groups the agents that every fault treats alike. */
function groupAgents(agentCount: number, faults: readonly FaultRule[]): readonly (readonly number[])[] {
  const keys = new Array<string>(agentCount).fill('');
  const mark = (agents: readonly number[], key: string) => {
    for (const agent of agents) keys[agent] += key;
  };
  faults.forEach((rule, at) => {
    if (rule.kind === 'islands') {
      for (const [i, island] of rule.islands.entries()) mark(island, `${at}.${i} `);
    } else if (rule.kind === 'rotating') {
      for (const i of keys.keys()) mark([i], `${at}.${i % rule.islandCount} `);
    } else if (rule.kind === 'one-way') {
      mark(rule.from, `${at} `);
    } else if ('peers' in rule) {
      mark(rule.peers ?? [], `${at} `);
    }
  });
  return [...Map.groupBy(keys.keys(), (agent) => keys[agent]).values()];
}
