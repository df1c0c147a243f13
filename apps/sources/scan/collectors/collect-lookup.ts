/** Collects the records that contain whole identifiers. */
import {
  failureMark,
  hasPart,
  hasWhole,
  isInWindow,
  rareHitsMax,
  type TimeWindow,
  toTemplate,
} from '../../../../protocol/sources/index.ts';
import { type Collector, type Entry, extendSpan, type Span, toRecord } from '../scan.ts';

/** Counting stops here in each file, which bounds the cost of a common identifier. */
const countedMax = 10_000;
/** A common identifier keeps its last hits, and the first hit of each kind. Failures have places of their own. */
const sampleMax = { last: 3, kinds: 12, failures: 6 } as const;
const keptCharsMax = 16 * 2 ** 20;

interface Hits extends Span {
  readonly identifier: string;
  /** The identifier is only a part of a name in these entries. */
  readonly isPart: boolean;
  entries: Entry[];
  readonly kinds: Set<string>;
  readonly failures: Set<string>;
  count: number;
}

const rankOf = ({ entries, isPart }: Hits) => Number(entries[0]!.defines === undefined) + Number(isPart);

/** The window binds logs. A row or a commit outside it counts if its table has no hit inside, because causes come earlier. */
export function collectLookup(identifiers: readonly string[], window: TimeWindow): Collector {
  const inside = new Map<string, Hits>();
  const outside = new Map<string, Hits>();
  const firsts = new Set<Entry>();
  let keptChars = 0;

  function keep(groups: Map<string, Hits>, identifier: string, entry: Entry, isPart: boolean): void {
    const key = JSON.stringify([identifier, entry.file, entry.table, isPart]);
    const hits: Hits = groups.get(key) ?? {
      identifier,
      isPart,
      entries: [],
      kinds: new Set(),
      failures: new Set(),
      count: 0,
    };
    groups.set(key, hits);
    hits.count += 1;
    extendSpan(hits, entry);
    hits.entries.push(entry);
    keptChars += entry.text.length;

    const group = failureMark.test(entry.text) ? 'failures' : 'kinds';
    const kind = hits[group].size < sampleMax[group] ? toTemplate(entry.text) : undefined;
    if (kind !== undefined && !hits[group].has(kind)) {
      hits[group].add(kind);
      firsts.add(entry);
    }
    if (hits.count > rareHitsMax) {
      const isKept = (entry: Entry, at: number) =>
        firsts.has(entry) || at >= hits.entries.length - sampleMax.last;
      for (const [at, hit] of hits.entries.entries()) if (!isKept(hit, at)) keptChars -= hit.text.length;
      hits.entries = hits.entries.filter(isKept);
    }

    if (keptChars > keptCharsMax) throw new Error('too many records match');
    if (hits.count >= countedMax && groups === inside) {
      collector.needles = collector.needles!.filter((needle) => needle !== identifier);
    }
  }

  const collector: Collector = {
    needles: identifiers,
    isLookup: true,
    bytesMax: Infinity,
    pastBytes: 0,
    begin(_, isBeforeWindow) {
      collector.needles = identifiers;
      return !isBeforeWindow;
    },
    add(entry) {
      const isInside = entry.at === undefined || isInWindow(entry.at, window);
      if (!isInside && entry.isLog) return;
      const lower = entry.text.toLowerCase();
      for (const identifier of entry.defines === undefined ? collector.needles! : [entry.defines]) {
        const isWhole = hasWhole(lower, identifier);
        if (isWhole || hasPart(lower, identifier)) {
          keep(isInside ? inside : outside, identifier, entry, !isWhole);
        }
      }
    },
    finish: () =>
      [...new Map([...outside, ...inside]).values()]
        .sort((a, b) => rankOf(a) - rankOf(b) || a.count - b.count)
        .flatMap(({ identifier, entries, count, firstAt, lastAt }) =>
          entries.map((entry) => {
            const stop = count < countedMax ? [] : [`counting stopped at ${countedMax}`];
            const place = [entry.place ?? [], stop].flat().join(', ') || undefined;
            return {
              ...toRecord(entry),
              place,
              identifier,
              count: entry.sampledCount ?? count,
              ...(count > 1 && !entry.sampledCount && count < countedMax && { firstAt, lastAt }),
            };
          }),
        ),
  };
  return collector;
}
