/**
 * Stigmergy: agents leave traces at locations for others to sense. A trace's strength halves every half-life, and a new
 * deposit adds to the remainder. Each author has one entry per location and kind, so state grows with locations ×
 * authors and not with the number of deposits.
 *
 * @see Grassé, "La reconstruction du nid", 1959; Dorigo and Gambardella, "Ant Colony System", 1997 (evaporation)
 */

import type { Did } from '../../protocol/brand.ts';
import { compareText, utf8 } from '../../protocol/bytes.ts';
import { chainForm } from '../../protocol/calls/index.ts';
import { accept, type Checked, refuse } from '../../protocol/errors.ts';
import type { EntryValue } from '../frames/entry-value.ts';
import { keyBytesMax } from '../frames/update-parser.ts';
import type { Edit } from '../frames/update-writer.ts';
import type { EntryChange } from '../replica/replica-types.ts';

/** One author's trace. Negative amounts inhibit. */
export interface TraceBody {
  readonly location: string;
  readonly kind: string;
  /** Strength at `at`. */
  readonly amount: number;
  readonly halfLifeMs: number;
  readonly at: number;
  /** That of the last deposit. */
  readonly chain?: string;
}

/** The combined strength of all authors' traces of one kind at one location. */
export interface Sensed {
  readonly location: string;
  readonly kind: string;
  readonly amount: number;
  /** One DID for each agent. An agent with several instances is represented by the instance that deposited last. */
  readonly authors: readonly Did[];
}

export const traceAmountMax = 1_000;
export const halfLifeMinMs = 100;
export const halfLifeMaxMs = 30 * 24 * 3_600_000;
/** Maximum number of traces counted per author. The traces with the lowest keys count, so all replicas agree. */
export const tracesPerAuthorMax = 1_000;
/** A trace weaker than this has expired. */
export const vanishedBelow = 0.001;

/** Returns what is left of one author's trace, which had the strength `amount` at its last deposit. */
export type TraceRule = (trace: Deposit & { readonly ageMs: number }) => number;

/** The default rule: exponential decay. */
export function fadeTrace(trace: {
  readonly amount: number;
  readonly halfLifeMs: number;
  readonly ageMs: number;
}): number {
  return trace.amount * 2 ** (-trace.ageMs / trace.halfLifeMs);
}

/**
 * Returns a trace's remaining strength. A future-dated trace counts as made now, so a fast clock gives no advantage.
 */
export function strengthAt(
  { amount, halfLifeMs, at }: Pick<TraceBody, 'amount' | 'halfLifeMs' | 'at'>,
  nowMs: number,
): number {
  return fadeTrace({ amount, halfLifeMs, ageMs: Math.max(0, nowMs - at) });
}

export interface Deposit {
  readonly location: string;
  readonly kind: string;
  /** Above 0 reinforces, below 0 inhibits. */
  readonly amount: number;
  readonly halfLifeMs: number;
}

interface Mark {
  readonly author: Did;
  readonly key: string;
  readonly body: TraceBody;
}

export class TraceView {
  private readonly byLocation = new Map<string, Map<string, Mark>>();
  private readonly byAuthor = new Map<Did, Map<string, Mark>>();
  /** The keys of `byLocation` in order, so that a prefix is a range. */
  private readonly locations: string[] = [];
  /** Locations with a negative deposit, whose sum grows as that fades. */
  private readonly inhibited = new Set<string>();
  /** While somebody watches: what each changed location held at the last `takeGrown`. */
  private readonly earlier = new Map<string, readonly Mark[]>();
  private onChange: (() => void) | undefined;
  private readonly hasOwnRule: boolean;
  private readonly strengthAt: (body: TraceBody, nowMs: number) => number;
  private readonly identityOf: (author: Did) => Did;

  constructor(rule?: TraceRule, identityOf = (author: Did) => author) {
    this.identityOf = identityOf;
    this.hasOwnRule = rule !== undefined;
    this.strengthAt = rule
      ? ({ at, chain: _, ...trace }, nowMs) => rule({ ...trace, ageMs: Math.max(0, nowMs - at) })
      : strengthAt;
  }

  apply(changes: readonly EntryChange[]): void {
    for (const change of changes) if (change.key.startsWith('d/')) this.applyChange(change);
  }

  private applyChange({ author, key, value, mark }: EntryChange): void {
    const authorMarks = this.byAuthor.get(author) ?? new Map<string, Mark>();
    this.byAuthor.set(author, authorMarks);
    const old = authorMarks.get(key);
    if (old !== undefined) {
      this.noteChange(old.body.location);
      authorMarks.delete(key);
      this.byLocation.get(old.body.location)?.delete(`${author}/${key}`);
      if (this.byLocation.get(old.body.location)?.size === 0) {
        this.byLocation.delete(old.body.location);
        this.inhibited.delete(old.body.location);
        this.locations.splice(this.placeOf(old.body.location), 1);
      }
    }
    const body = readTrace(value, mark.at);
    if (body === undefined || key !== traceKey(body.location, body.kind)) return;
    const made = { author, key, body };
    this.noteChange(body.location);
    authorMarks.set(key, made);
    if (body.amount < 0) this.inhibited.add(body.location);
    if (!this.byLocation.has(body.location)) {
      this.locations.splice(this.placeOf(body.location), 0, body.location);
    }
    const there = this.byLocation.get(body.location) ?? new Map<string, Mark>();
    this.byLocation.set(body.location, there.set(`${author}/${key}`, made));
  }

  private noteChange(location: string): void {
    if (this.onChange === undefined || this.earlier.has(location)) return;
    this.earlier.set(location, this.marksAt(location));
    this.onChange();
  }

  /** Sets or removes the one listener, which is called when `takeGrown` may have news. */
  watch(onChange: (() => void) | undefined): void {
    this.onChange = onChange;
    if (onChange === undefined) this.earlier.clear();
  }

  /** Whether a trace may grow without a deposit. A rule of the user's may do anything. */
  get isRestless(): boolean {
    return this.hasOwnRule || this.inhibited.size > 0;
  }

  /** Returns the positive traces that are stronger than they were at `sinceMs`, before the changes since the last call. */
  takeGrown(sinceMs: number, nowMs: number): Sensed[] {
    const candidates = new Set([
      ...this.earlier.keys(),
      ...(this.hasOwnRule ? this.locations : this.inhibited),
    ]);
    const grown = [...candidates].flatMap((location) => {
      const before = this.senseAt(location, sinceMs, this.earlier.get(location));
      return this.senseAt(location, nowMs).filter(
        ({ kind, amount }) =>
          amount > Math.max(0, before.find((earlier) => earlier.kind === kind)?.amount ?? 0),
      );
    });

    this.earlier.clear();
    for (const location of this.inhibited) {
      if (this.marksAt(location).every(({ body }) => this.strengthAt(body, nowMs) > -vanishedBelow)) {
        this.inhibited.delete(location);
      }
    }
    return grown.sort(compareSensed);
  }

  /** When a trace last got a deposit, by its author's clock. */
  findLatestDeposit({ location, kind }: Sensed): Pick<TraceBody, 'at' | 'chain'> {
    let latest: Pick<TraceBody, 'at' | 'chain'> = { at: 0 };
    for (const { body } of this.marksAt(location)) {
      if (body.kind === kind && body.at > latest.at) latest = body;
    }
    return { at: latest.at, ...(latest.chain && { chain: latest.chain }) };
  }

  /** The locations that begin with `prefix` and come after `after`, in order. */
  *locationsUnder(prefix: string, after = ''): Generator<string> {
    for (
      let at = this.placeOf(after > prefix ? after : prefix);
      this.locations[at]?.startsWith(prefix);
      at++
    ) {
      if (this.locations[at] !== after) yield this.locations[at]!;
    }
  }

  /** The index of the first location that is not before this one. */
  private placeOf(location: string): number {
    let low = 0;
    for (let high = this.locations.length; low < high;) {
      const middle = (low + high) >> 1;
      if (this.locations[middle]! < location) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  private marksAt(location: string): readonly Mark[] {
    return [...(this.byLocation.get(location)?.values() ?? [])];
  }

  /** Returns the edit for a deposit: the remainder of the author's own trace plus the new amount, clamped. */
  deposit(author: Did, deposit: Deposit, nowMs: number, chain?: string): Checked<Edit> {
    const { location, kind, amount, halfLifeMs } = deposit;
    const key = traceKey(location, kind);
    const overBytes = utf8(key).length - keyBytesMax;
    if (overBytes > 0) {
      const { length } = utf8(location);
      const what = `The text has ${length} bytes in UTF-8; with this kind, the limit is ${length - overBytes}.`;
      return refuse('AMP-1702', what, 'location');
    }

    const own = this.byAuthor.get(author);
    const old = own?.get(key)?.body;
    const isFull = old === undefined && (own?.size ?? 0) >= tracesPerAuthorMax;
    // The same frame deletes traces that have faded.
    if (isFull && this.collect(author, nowMs).length === 0) {
      return refuse(
        'AMP-1707',
        `An author can have at most ${tracesPerAuthorMax} traces in a space that have not faded. Use fewer locations, or a shorter half-life.`,
      );
    }
    const left = old === undefined ? 0 : this.strengthAt(old, nowMs);
    const sum = Math.max(-traceAmountMax, Math.min(traceAmountMax, left + amount));
    const body: TraceBody = { location, kind, amount: sum, halfLifeMs, at: nowMs, ...(chain && { chain }) };
    if (readTrace({ ...body }, nowMs) === undefined) return refuse('AMP-1705', 'The deposit is malformed.');
    return accept({ key, value: { ...body } });
  }

  /** Returns the edits that delete an author's expired traces. */
  collect(author: Did, nowMs: number): Edit[] {
    return [...(this.byAuthor.get(author)?.values() ?? [])]
      .filter(({ body }) => this.isFaded(body, nowMs))
      .map(({ key }) => ({ key, value: undefined }))
      .sort((a, b) => compareText(a.key, b.key));
  }

  /** Whether one of an author's traces had expired at that time. */
  hasFaded(author: Did, key: string, atMs: number): boolean {
    const mark = this.byAuthor.get(author)?.get(key);
    return mark !== undefined && this.isFaded(mark.body, atMs);
  }

  private isFaded(body: TraceBody, nowMs: number): boolean {
    return Math.abs(this.strengthAt(body, nowMs)) < vanishedBelow;
  }

  /** One location, or with `isPrefix` all that begin with it; strongest first. */
  sense(location: string, nowMs: number, isPrefix = false): Sensed[] {
    const there = isPrefix ? [...this.locationsUnder(location)] : [location];
    const sensed = there.flatMap((place) => this.senseAt(place, nowMs));
    return sensed.sort(compareSensed);
  }

  private senseAt(location: string, nowMs: number, all = this.marksAt(location)): Sensed[] {
    const marks = all.filter((mark) => this.counts(mark));
    // Sort first, because floating-point sums depend on the order and must be equal on all replicas.
    marks.sort((a, b) => compareText(a.author, b.author) || compareText(a.key, b.key));
    const byKind = new Map<string, { amount: number; authors: Did[] }>();
    for (const own of Map.groupBy(marks, ({ author, key }) => this.identityOf(author) + key).values()) {
      const { author, body } = own.reduce((last, mark) => (mark.body.at > last.body.at ? mark : last));
      const total = own.reduce((sum, mark) => sum + this.strengthAt(mark.body, nowMs), 0);
      const strength = own.length === 1 ? total : Math.max(-traceAmountMax, Math.min(traceAmountMax, total));
      if (Math.abs(strength) < vanishedBelow) continue;
      const sum = byKind.get(body.kind) ?? { amount: 0, authors: [] };
      sum.amount += strength;
      sum.authors.push(author);
      byKind.set(body.kind, sum);
    }
    return [...byKind].map(([kind, sum]) => ({ location, kind, ...sum }));
  }

  /** Whether a trace is within its author's quota, by key order and independent of arrival order. */
  private counts(mark: Mark): boolean {
    const own = this.byAuthor.get(mark.author)!;
    if (own.size <= tracesPerAuthorMax) return true;
    return [...own.keys()].sort(compareText).indexOf(mark.key) < tracesPerAuthorMax;
  }

  /** Strength of a kind after one step of diffusion: each location gives `share` of its own to its neighbours. */
  diffused(
    location: string,
    kind: string,
    nowMs: number,
    neighboursOf: (location: string) => readonly string[],
    share = 0.2,
  ): number {
    const at = (place: string) =>
      this.senseAt(place, nowMs).find((sensed) => sensed.kind === kind)?.amount ?? 0;
    const given = neighboursOf(location).map(
      (neighbour) => (at(neighbour) * share) / Math.max(1, neighboursOf(neighbour).length),
    );
    const kept = neighboursOf(location).length === 0 ? 1 : 1 - share;
    return given.reduce((sum, amount) => sum + amount, at(location) * kept);
  }

  /** The neighbour to go to: the strongest, if stronger than here; ties by name. */
  follow(
    location: string,
    kind: string,
    nowMs: number,
    neighboursOf: (location: string) => readonly string[],
  ): string | undefined {
    const at = (place: string) => this.diffused(place, kind, nowMs, neighboursOf);
    const ranked = [...neighboursOf(location)].sort((a, b) => at(b) - at(a) || compareText(a, b));
    return ranked[0] !== undefined && at(ranked[0]) > at(location) ? ranked[0] : undefined;
  }

  get markCount(): number {
    return [...this.byAuthor.values()].reduce((sum, own) => sum + own.size, 0);
  }
}

function compareSensed(a: Sensed, b: Sensed): number {
  return b.amount - a.amount || compareText(a.location, b.location) || compareText(a.kind, b.kind);
}

export function traceKey(location: string, kind: string): string {
  return `d/${kind}/${location}`;
}

/** Parses a trace. `at` is capped at the frame's timestamp, so a trace cannot be future-dated. */
function readTrace(value: EntryValue | undefined, frameAt: number): TraceBody | undefined {
  if (typeof value !== 'object' || value === null || Array.isArray(value) || value instanceof Uint8Array) {
    return undefined;
  }
  const { location, kind, amount, halfLifeMs, at, chain } = value as Partial<TraceBody>;
  const isWhole =
    typeof location === 'string' &&
    location.length > 0 &&
    location.length <= 160 &&
    typeof kind === 'string' &&
    /^[a-z0-9-]{1,32}$/.test(kind) &&
    typeof amount === 'number' &&
    Math.abs(amount) <= traceAmountMax &&
    typeof halfLifeMs === 'number' &&
    halfLifeMs >= halfLifeMinMs &&
    halfLifeMs <= halfLifeMaxMs &&
    typeof at === 'number' &&
    at >= 0;
  const cause = typeof chain === 'string' && chainForm.test(chain) && { chain };
  return isWhole ? { location, kind, amount, halfLifeMs, at: Math.min(at, frameAt), ...cause } : undefined;
}
