/** New lines as they arrive. It keeps only the newest, and the sources stop when it is closed. */
import { useEffect, useState } from 'preact/hooks';
import { errorPattern, isErrorLine } from '../../../protocol/sources/failures.ts';
import type { FollowResult, FoundRecord, MeshCoverage } from '../../../protocol/sources/index.ts';
import { counted } from '../parts/format.ts';
import { div, failure, loading, para, tag } from '../parts/tags.ts';
import { drawCoverage } from './draw-coverage.ts';
import { drawRecords } from './record-list.ts';
import { callSources } from './source-calls.ts';
import type { View } from './view.ts';

interface Tail {
  /** The newest first. */
  readonly records: readonly FoundRecord[];
  readonly count: number;
  readonly coverage?: MeshCoverage;
  readonly isBehind?: boolean;
  readonly error?: string;
}

const keptMax = 500;
const lossesMax = 8;
/** A machine that fails is noticed after this time at the latest. */
const waitMs = 5_000;
const pauseMs = { batch: 250, retry: 3_000 } as const;

export function LivePane({ view }: { readonly view: View }) {
  const [{ records, count, coverage, isBehind, error }, setTail] = useState<Tail>({ records: [], count: 0 });
  useEffect(() => {
    const closed = new AbortController();
    void follow(view, setTail, closed.signal);
    return () => closed.abort();
  }, []);
  if (coverage === undefined) return div('card', loading(error));

  return [
    div(
      'card',
      drawCoverage(`Live: ${counted(count, 'new line')}.`, coverage),
      count > keptMax && para('quiet', `The newest ${keptMax} are shown.`),
      isBehind && para('quiet', 'More lines are waiting. A narrower search catches up sooner.'),
      failure(error),
    ),
    count > 0 && tag('section')({ class: 'card flush', 'aria-label': 'Lines' }, drawRecords(view, records)),
  ];
}

async function follow(
  view: View,
  update: (change: (tail: Tail) => Tail) => void,
  signal: AbortSignal,
): Promise<void> {
  const { on, owner, path, q, regex, only, has = [] } = view;
  // A source takes one text and one pattern. The page applies any further filter.
  const filter =
    q && regex ? { text: has[0], pattern: q } : { text: q ?? has[0], pattern: only && errorPattern };
  const isWanted = ({ text }: FoundRecord) =>
    has.every((term) => text.includes(term)) && (!only || isErrorLine(text));
  let cursor: string | undefined;

  while (!signal.aborted) {
    try {
      const batch = await callSources(
        'follow',
        { on, owner, path, ...filter, ignoreCase: true, cursor, waitMs },
        signal,
      );
      cursor = batch.cursor;
      update((tail) => append(tail, { ...batch, records: batch.records.filter(isWanted) }));
      await pause(pauseMs.batch);
    } catch (error) {
      update((tail) => ({ ...tail, error: (error as Error).message }));
      await pause(pauseMs.retry);
    }
  }
}

function append(tail: Tail, { records, coverage, hasMore }: FollowResult): Tail {
  // A source reports lost lines only once.
  const losses = tail.coverage?.gaps.filter(({ severity }) => severity === 'cut').slice(0, lossesMax) ?? [];
  const newest = records.toSorted((a, b) => (a.at ?? 0) - (b.at ?? 0)).reverse();
  return {
    records: [...newest, ...tail.records].slice(0, keptMax),
    count: tail.count + records.length,
    coverage: { ...coverage, gaps: [...coverage.gaps, ...losses] },
    isBehind: hasMore,
  };
}

const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
