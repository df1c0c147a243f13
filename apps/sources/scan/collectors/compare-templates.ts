/** Compares the kinds of record in a window with those before it. */
import { countOf } from '../../../../protocol/formatting/count-of.ts';
import {
  failureMark,
  findIdentifiers,
  type SourceRecord,
  toTemplate,
} from '../../../../protocol/sources/index.ts';
import { type Entry, toRecord } from '../scan.ts';

const templatesMax = 20_000;
const requestsMax = 20_000;
/** A share must rise or fall by this factor. */
const factorMin = 3;
/** A kind of record must be expected this often before its absence counts. */
const expectedMin = 3;
/** A smaller G statistic arises by chance in one of twenty comparisons. */
const statisticMin = 3.84;
// The numbers were chosen on 149 Boutique cases of Cloud-OpsBench.
const bonus = { error: 6, vanished: 1, order: 3 } as const;

const rareLine = { countMax: 2, shareMax: 0.01, scoreMin: 0.5 } as const;

/** An id of 32 hexadecimal digits, or a UUID. */
const requestId = /\b[\da-f]{32}\b|\b[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}\b/;

interface Counts {
  before: number;
  inside: number;
  example: Entry;
  /** The last one before the window. */
  earlier?: Entry;
}

/** One log with its rotated files, or one table. */
export class TemplateComparison {
  readonly total = { before: 0, inside: 0 };
  isFull = false;
  readonly #templates = new Map<string, Counts>();
  /** Pairs of templates that follow each other within one request. */
  readonly #steps = new Map<string, Counts>();
  readonly #lastOfRequest = new Map<string, string>();
  #firstAt = Infinity;
  #last: Entry | undefined;

  add(entry: Entry, period: 'before' | 'inside'): void {
    const template = toTemplate(entry.text);
    this.total[period] += 1;
    this.#count(this.#templates, template, entry, period);
    this.#firstAt = Math.min(this.#firstAt, entry.at!);
    if (entry.at! >= (this.#last?.at ?? -Infinity)) this.#last = entry;

    const request = requestId.exec(entry.text)?.[0];
    if (request === undefined) return;
    const previous = this.#lastOfRequest.get(request);
    if (previous !== undefined) this.#count(this.#steps, `${previous}\n${template}`, entry, period);
    if (this.#lastOfRequest.size >= requestsMax) this.#lastOfRequest.clear();
    this.#lastOfRequest.set(request, template);
  }

  listChanges(windowMs: number): SourceRecord[] {
    if (this.total.inside === 0) return this.#listSilence(windowMs);
    return [
      ...[...this.#templates].flatMap(
        ([template, counts]) =>
          this.#judgeRareLine(template, counts) ?? this.#judgeTemplate(template, counts) ?? [],
      ),
      ...[...this.#steps].flatMap(([step, counts]) => this.#judgeStep(step, counts) ?? []),
    ];
  }

  #count(all: Map<string, Counts>, key: string, entry: Entry, period: 'before' | 'inside'): void {
    const counts = all.get(key) ?? { before: 0, inside: 0, example: entry };
    if (counts.inside === 0) counts.example = entry;
    if (period === 'before' && entry.at! >= (counts.earlier?.at ?? -Infinity)) counts.earlier = entry;
    counts[period] += 1;
    if (all.size < templatesMax) all.set(key, counts);
    else if (all === this.#templates) this.isFull = true;
  }

  #judgeTemplate(template: string, { before, inside, example }: Counts): SourceRecord | undefined {
    const { total } = this;
    const isFailure = failureMark.test(template);
    const expected = total.before === 0 ? 0 : (before * total.inside) / total.before;
    const hasRisen = inside > 0 && inside >= factorMin * expected;
    const hasFallen = expected >= expectedMin && inside * factorMin <= expected;
    if (!hasRisen && !hasFallen) return undefined;

    const statistic = testCounts(inside, total.inside, before, total.before);
    if (isFailure && hasRisen && before > 0 && statistic < statisticMin) return undefined;

    const surprise = Math.log1p(statistic);
    let extra = 0;
    if (hasRisen && isFailure) extra = bonus.error;
    else if (inside === 0 && !isFailure) extra = bonus.vanished;

    const rise = before === 0 ? 'New' : 'More frequent';
    const fall = inside === 0 ? 'Vanished' : 'Rarer';
    const kind = hasRisen ? rise : fall;
    const amount = `${countOf(inside, 'record')} like this among ${total.inside}`;
    const change =
      total.before === 0
        ? `In the window: ${amount}, with no earlier ones to compare`
        : `${kind}: ${amount} in the window, against ${before} among ${total.before} before it`;
    return { ...toRecord(example), change, count: inside, score: surprise + extra };
  }

  /** A line such as `starting release v2.14.0` matters by its value, even if it is no more frequent. */
  #judgeRareLine(template: string, { before, inside, example, earlier }: Counts): SourceRecord | undefined {
    const isRare =
      Math.max(before, inside) <= Math.min(rareLine.countMax, rareLine.shareMax * this.total.before);
    if (!isRare || inside === 0 || earlier === undefined || failureMark.test(template)) return undefined;
    const listValues = ({ text }: Entry) => findIdentifiers(text).join();
    if (!example.isLog || listValues(example) === listValues(earlier)) return undefined;

    const surprise = Math.log1p(testCounts(inside, this.total.inside, before, this.total.before));
    const change = 'Changed: this line had another value before the window';
    return { ...toRecord(example), change, count: inside, score: Math.max(rareLine.scoreMin, surprise) };
  }

  #judgeStep(step: string, { before, inside, example }: Counts): SourceRecord | undefined {
    const [first, second] = step.split('\n').map((template) => this.#templates.get(template));
    if (before > 0 || inside < expectedMin || !first?.before || !second?.before) return undefined;
    // Concurrent work within a request reorders a few lines all the time.
    if (inside * factorMin < first.inside) return undefined;

    const surprise = Math.log1p(testCounts(inside, Math.max(inside, first.inside), 0, first.before));
    return {
      ...toRecord(example),
      text: `${first.example.text}\n${example.text}`,
      change: `New order: ${inside} times, records like these follow each other in one request`,
      count: inside,
      score: surprise + bonus.order,
    };
  }

  #listSilence(windowMs: number): SourceRecord[] {
    if (this.#last === undefined) return [];
    const expected = (this.total.before * windowMs) / Math.max(windowMs, this.#last.at! - this.#firstAt);
    const isExpected = expected >= expectedMin;
    if (!isExpected) return [];
    const change = 'Silent: no record in the window. This is the last one before it';
    return [{ ...toRecord(this.#last), change, count: 0, score: Math.log1p(expected) }];
  }
}

/** The G statistic for `a` of `ofA` against `b` of `ofB`. */
function testCounts(a: number, ofA: number, b: number, ofB: number): number {
  const share = (a + b) / (ofA + ofB);
  const term = (seen: number, expected: number) => (seen === 0 ? 0 : seen * Math.log(seen / expected));
  const hits = term(a, ofA * share) + term(b, ofB * share);
  const misses = term(ofA - a, ofA * (1 - share)) + term(ofB - b, ofB * (1 - share));
  return Math.max(0, 2 * (hits + misses));
}
