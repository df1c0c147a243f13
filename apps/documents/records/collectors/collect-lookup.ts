/** Collects the records that contain whole identifiers. */
import { hasWhole, isInWindow, rareHitsMax, type TimeWindow } from '../../../../protocol/sources/index.ts';
import { type Collector, type Entry, toRecord } from '../scan.ts';

/** Counting stops here in each file, which bounds the cost of a common identifier. */
const countedMax = 10_000;
/** The first and the last hits that stand for a common identifier. */
const sampleCount = 4;
const keptCharsMax = 16 * 2 ** 20;

interface Hits {
  readonly identifier: string;
  readonly entries: Entry[];
  count: number;
}

/** The window binds logs. A row or a commit outside it counts if its table has no hit inside, because causes come earlier. */
export function collectLookup(identifiers: readonly string[], window: TimeWindow): Collector {
  const inside = new Map<string, Hits>();
  const outside = new Map<string, Hits>();
  let keptChars = 0;

  function keep(groups: Map<string, Hits>, identifier: string, entry: Entry): void {
    const key = JSON.stringify([identifier, entry.file, entry.table]);
    const hits = groups.get(key) ?? { identifier, entries: [], count: 0 };
    groups.set(key, hits);
    hits.count += 1;
    hits.entries.push(entry);
    keptChars += entry.text.length;
    if (hits.count > rareHitsMax)
      for (const { text } of hits.entries.splice(sampleCount, hits.entries.length - 2 * sampleCount))
        keptChars -= text.length;

    if (keptChars > keptCharsMax) throw new Error('too many records match');
    if (hits.count >= countedMax && groups === inside)
      collector.needles = collector.needles!.filter((one) => one !== identifier);
  }

  const collector: Collector = {
    needles: identifiers,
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
      for (const identifier of collector.needles!)
        if (hasWhole(lower, identifier)) keep(isInside ? inside : outside, identifier, entry);
    },
    finish: () =>
      [...new Map([...outside, ...inside]).values()]
        .sort((a, b) => a.count - b.count)
        .flatMap(({ identifier, entries, count }) =>
          entries.map((entry) => {
            const stop = count < countedMax ? [] : [`counting stopped at ${countedMax}`];
            const place = [entry.place ?? [], stop].flat().join(', ') || undefined;
            return { ...toRecord(entry), place, identifier, count };
          }),
        ),
  };
  return collector;
}
