/** Collects a range of a log's lines as passages, for a reader that pages through the file. */
import type { SourceRecord } from '../../../../protocol/sources/index.ts';
import type { Collector } from '../scan.ts';

const passageChars = 1_000;

export interface LinesRequest {
  readonly kind: 'lines';
  readonly line?: number | undefined;
  readonly lastLine?: number | undefined;
  /** The passages to skip, and to return. */
  readonly offset: number;
  readonly limit: number;
}

/** Each record's `count` is the number of passages in the range. */
export function collectLines({
  line: first = 1,
  lastLine = Infinity,
  offset,
  limit,
}: LinesRequest): Collector {
  const passages: SourceRecord[] = [];
  let count = 0;
  let chars = Infinity;

  const collector: Collector = {
    bytesMax: Infinity,
    pastBytes: 0,
    needsLineNumbers: true,
    add({ text, file, line = 1 }) {
      if (line > lastLine) collector.needles = [];
      const endsBeforeFirst = line < first && line + text.split('\n').length <= first;
      if (line > lastLine || endsBeforeFirst) return;

      const isNext = chars + text.length > passageChars;
      chars = isNext ? text.length : chars + text.length;
      if (isNext) count += 1;
      if (count <= offset || count > offset + limit) return;
      if (isNext) passages.push({ text, file, line });
      else passages.at(-1)!.text += `\n${text}`;
    },
    finish: () => passages.map((passage) => ({ ...passage, count })),
  };
  return collector;
}
