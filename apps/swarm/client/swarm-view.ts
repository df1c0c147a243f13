/** The state of a search. It depends only on the set of entries, so all nodes agree once they have the same ones. */
import { compareText } from '../../../protocol/bytes.ts';
import { addSpending, type Spending } from '../../jobs/job/index.ts';
import { type Entry, type EntryOf, type Origin, type SwarmTerms, startId } from './entries.ts';

export type Verdict = EntryOf<'verdict'> & Origin;

/** `local`: confirmed only on its author's node. `verified`: confirmed by most of the other nodes that measured it. */
export type AttemptStatus = 'failed' | 'hypothesis' | 'local' | 'verified' | 'no-gain' | 'invalid' | 'false';

export interface Attempt<Candidate = unknown>
  extends Omit<EntryOf<'attempt'>, 'candidate' | 'score'>,
    Origin {
  readonly candidate: Candidate;
  /** The author's score. Both scores are `NaN` for a failed attempt. */
  readonly claimed: number;
  /** The verifiers' score if they have confirmed it, and else the author's. */
  score: number;
  status: AttemptStatus;
  /** The verdicts that count: one for each node except the author's. */
  verdicts: readonly Verdict[];
}

/** A smaller gain is rounding, or the last step of an optimizer. Whole numbers have neither. */
const defaultGainShare = 1e-6;
const phases = ['working', 'verifying', 'left'];

export class SwarmView {
  readonly terms: SwarmTerms;
  readonly start: Attempt;
  /** In the order of their arrival. */
  readonly attempts: Attempt[] = [];
  /** All attempts that have a score, sorted by the score that their authors claim, the best first. */
  readonly byClaim: Attempt[] = [];
  /** The verified and the local attempts, the best first. */
  readonly records: Attempt[] = [];
  readonly members = new Map<string, EntryOf<'member'> & Origin>();
  readonly ends = new Set<EntryOf<'end'>['reason']>();
  /** The number of attempts, without merges. Like `spent`, it leaves out the searches that this one continues. */
  attemptCount = 0;
  spent: Spending = {};
  readonly #byId = new Map<string, Attempt>();
  readonly #seen = new Set<string>();
  readonly #verdicts = new Map<string, Verdict[]>();
  readonly #bids = new Map<string, Origin[]>();
  readonly #falseCounts = new Map<string, number>();

  constructor(terms: SwarmTerms, origin: Origin) {
    this.terms = terms;
    const { start: candidate, startScore: score } = terms;
    const head = { kind: 'attempt', nonce: '', worker: '', idea: 'The start', status: 'verified' } as const;
    this.start = {
      ...origin,
      ...head,
      id: startId,
      parents: [],
      candidate,
      score,
      claimed: score,
      output: terms.startOutput,
      verdicts: [],
    };
    this.#byId.set(startId, this.start);
    this.byClaim.push(this.start);
    this.records.push(this.start);
  }

  has = (id: string) => this.#seen.has(id);
  find = (id: string) => this.#byId.get(id);
  bidsOn = (id: string): readonly Origin[] => this.#bids.get(id) ?? [];
  /** All verdicts on an attempt, including verdicts that do not count. */
  verdictsOn = (id: string): readonly Verdict[] => this.#verdicts.get(id) ?? [];
  countFalseReports = (author: string) => this.#falseCounts.get(author) ?? 0;
  /** Positive if `score` is better than `other`. */
  gain = (score: number, other: number) => (this.terms.goal === 'maximize' ? score - other : other - score);

  /** Whether `score` is better than `other` by the smallest gain that counts, or is the first to reach the target. */
  beats = (score: number, other: number): boolean => {
    const { minGain, minGainShare, target = Number.NaN } = this.terms;
    const isWhole = Number.isInteger(score) && Number.isInteger(other);
    const gainShare = minGainShare ?? (isWhole ? 0 : defaultGainShare);
    const least = minGain ?? gainShare * Math.abs(other);
    const gain = this.gain(score, other);
    // The factor lets 0.3 - 0.2 count as 0.1.
    const isEnough = gain > 0 && gain >= least * (1 - 1e-9);
    return isEnough || (this.gain(score, target) >= 0 && this.gain(other, target) < 0);
  };

  /** The best verified attempt. A `node` also trusts the local attempts of its own agents. */
  best(node?: string): Attempt {
    return this.records.find((record) => isTrusted(record, node))!;
  }

  /** The attempts and all their known ancestors. */
  lineage(attempts: readonly Attempt[]): Set<Attempt> {
    const found = new Set(attempts);
    for (const { parents } of found) for (const id of parents) found.add(this.find(id) ?? this.start);
    return found;
  }

  /** Why no further attempt may start, if so. */
  endReason(nowMs: number) {
    const { attempts = Infinity, budget = {}, endsAt } = this.terms;
    const stated = (['target', 'budget', 'cancelled'] as const).find((reason) => this.ends.has(reason));
    if (stated !== undefined) return stated;
    if (this.attemptCount >= attempts) return 'attempts';
    if (Object.entries(budget).some(([kind, limit]) => (this.spent[kind as keyof Spending] ?? 0) >= limit)) {
      return 'budget';
    }
    return nowMs >= endsAt || this.ends.has('concluded') ? 'time' : undefined;
  }

  /** @param isInherited it belongs to an earlier search, of which only the attempts and verdicts count */
  add(entry: Entry, origin: Origin, isInherited = false): void {
    if (this.has(origin.id) || (isInherited && entry.kind !== 'attempt' && entry.kind !== 'verdict')) return;
    this.#seen.add(origin.id);
    if (entry.kind === 'end') this.ends.add(entry.reason);
    else if (entry.kind === 'bid') this.#bids.set(entry.attempt, [...this.bidsOn(entry.attempt), origin]);
    else if (entry.kind === 'attempt') this.#addAttempt(entry, origin, isInherited);
    else if (entry.kind === 'verdict') {
      const all = [...this.verdictsOn(entry.attempt), { ...entry, ...origin }];
      this.#verdicts.set(
        entry.attempt,
        all.sort((a, b) => compareText(a.id, b.id)),
      );
      this.#judge(this.find(entry.attempt));
    } else {
      const key = `${origin.author} ${entry.session}`;
      if (phases.indexOf(entry.phase) > phases.indexOf(this.members.get(key)?.phase ?? '')) {
        this.members.set(key, { ...entry, ...origin });
      }
    }
  }

  #addAttempt(
    { score = Number.NaN, candidate, ...entry }: EntryOf<'attempt'>,
    origin: Origin,
    isInherited: boolean,
  ): void {
    const status = Number.isNaN(score) ? 'failed' : 'hypothesis';
    const attempt: Attempt = { ...entry, ...origin, candidate, score, claimed: score, status, verdicts: [] };
    this.#byId.set(attempt.id, attempt);
    this.attempts.push(attempt);
    if (entry.isMerge !== true && !isInherited) this.attemptCount += 1;
    if (!isInherited) this.spent = addSpending(this.spent, entry.spent ?? {});
    if (status !== 'failed') this.#insert(this.byClaim, attempt, 'claimed');
    this.#judge(attempt);
  }

  #judge(attempt: Attempt | undefined): void {
    if (attempt === undefined || attempt === this.start || attempt.status === 'failed') return;
    const { id, author, node, status: before } = attempt;
    const measured = this.verdictsOn(id).filter(({ outcome }) => outcome !== 'unable');
    const counted: Verdict[] = [];
    for (const verdict of measured) {
      if (
        ![attempt, ...counted].some((other) => other.node === verdict.node || other.author === verdict.author)
      ) {
        counted.push(verdict);
      }
    }
    const deciding =
      counted.length > 0 ? counted : measured.filter((verdict) => verdict.node === node).slice(0, 1);
    const share = (...outcomes: string[]) =>
      deciding.filter((verdict) => outcomes.includes(verdict.outcome)).length / deciding.length;
    const scores = deciding
      .flatMap(({ outcome, score }) => (outcome === 'confirmed' ? (score ?? []) : []))
      .sort((a, b) => this.gain(b, a));
    const isConfirmed = scores.length > deciding.length / 2;
    attempt.verdicts = counted;
    // The worse of two middle scores, so that one verifier cannot inflate a record.
    attempt.score = isConfirmed && !this.terms.exact ? scores[scores.length >> 1]! : attempt.claimed;
    if (isConfirmed) attempt.status = counted.length > 0 ? 'verified' : 'local';
    else if (share('false') > 0.5) attempt.status = 'false';
    else if (share('false', 'invalid') > 0.5) attempt.status = 'invalid';
    else attempt.status = share('confirmed') < 0.5 ? 'no-gain' : 'hypothesis';
    const change = Number(attempt.status === 'false') - Number(before === 'false');
    this.#falseCounts.set(author, this.countFalseReports(author) + change);
    if (before === 'verified' || before === 'local') this.records.splice(this.records.indexOf(attempt), 1);
    if (isConfirmed) this.#insert(this.records, attempt, 'score');
  }

  #insert(list: Attempt[], attempt: Attempt, key: 'score' | 'claimed'): void {
    let low = 0;
    let high = list.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      const other = list[middle]!;
      const order =
        this.gain(other[key], attempt[key]) ||
        Number(other === this.start) ||
        attempt.at - other.at ||
        compareText(attempt.id, other.id);
      if (order > 0) low = middle + 1;
      else high = middle;
    }
    list.splice(low, 0, attempt);
  }
}

export const isTrusted = (attempt: Attempt, node: string | undefined) =>
  attempt.status === 'verified' || (attempt.status === 'local' && attempt.node === node);

export const isRejected = ({ status }: Attempt) => status === 'false' || status === 'invalid';
