/** A log file, which is read in place. */

import { failureMark, hasPart } from '../../../../protocol/sources/index.ts';
import { withoutRotation } from '../../../masking/rotations.ts';
import type { Entry, Scan } from '../../scan/scan.ts';
import type { FileInput, SourceKind } from '../../source.ts';
import { openText } from './open-text.ts';
import { readLog } from './read-log.ts';

const summaryMax = { failures: 5, last: 3, bytes: 4 * 2 ** 20 } as const;

export const logKind: SourceKind<FileInput<'log'>> = {
  lines: { kind: 'log', open: ({ path }) => openText(path) },
  async scan(input, scan) {
    const { isLookup, needles } = scan.collector;
    const named = isLookup
      ? needles?.find((needle) => hasPart(withoutRotation(input.file), needle))
      : undefined;
    await read(input, scan);
    if (named !== undefined) await addSummary(input, named, scan);
  },
};

function read(input: FileInput, scan: Scan): Promise<void> {
  const text = openText(input.path);
  return readLog(input, text, scan).finally(text.close);
}

/** The log of a job or a container has its identifier only in its name. It answers with its last failures and lines. */
async function addSummary(input: FileInput, identifier: string, scan: Scan): Promise<void> {
  const failures: Entry[] = [];
  const last: Entry[] = [];
  function add(entry: Entry): void {
    if (hasPart(entry.text, identifier)) return;
    if (failureMark.test(entry.text) && failures.push(entry) > summaryMax.failures) failures.shift();
    if (last.push(entry) > summaryMax.last) last.shift();
  }

  const collector = { bytesMax: summaryMax.bytes, pastBytes: 0, add, finish: () => [] };
  await read(input, { ...scan, collector, notify: () => undefined });
  scan.notify(`${input.file} is named after ${identifier}, so its last failures and lines are shown.`);
  for (const entry of new Set([...failures, ...last])) {
    scan.collector.add({
      ...entry,
      text: `${entry.text}\n(in the log of ${identifier})`,
      defines: identifier,
    });
  }
}
