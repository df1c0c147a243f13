/** A diff lacks the context by which a key or a column is recognised. So its lines come from the masked versions. */

import { credentialMask, type MaskInit } from '../../../masking/credentials.ts';
import { maskFile, tableOfFile } from '../../../masking/mask-file.ts';
import { normalizeField } from '../../../masking/masker/fields.ts';
import { isRow, proseName } from '../../consent/find-rows.ts';
import { readBlobs } from './read-blobs.ts';
import type { ChangedLine, Diff } from './read-diffs.ts';
import type { Repository } from './run-git.ts';

const batchMax = { lines: 50_000, chars: 8 * 2 ** 20 } as const;
const headerCharsMax = 16_384;
const cleanMax = 50_000;
/** The versions in which this thread has found no credential. */
const clean = new Set<string>();

export async function* maskDiffs(
  repository: Repository,
  diffs: AsyncIterable<Diff>,
  init: MaskInit,
): AsyncGenerator<Diff> {
  let batch = { diffs: [] as Diff[], lines: 0, chars: 0 };
  for await (const diff of diffs) {
    batch.diffs.push(diff);
    batch.lines += diff.lines.length;
    for (const { text } of diff.lines) batch.chars += text.length;
    if (batch.lines < batchMax.lines && batch.chars < batchMax.chars) continue;
    yield* await maskBatch(repository, batch.diffs, init);
    batch = { diffs: [], lines: 0, chars: 0 };
  }
  yield* await maskBatch(repository, batch.diffs, init);
}

/** Each version is read and masked once. */
async function maskBatch(
  repository: Repository,
  diffs: readonly Diff[],
  init: MaskInit,
): Promise<readonly Diff[]> {
  const wanted = new Map<string, { blob: string; file: string; uses: ChangedLine[][] }>();
  for (const { versions, lines } of diffs) {
    for (const [sign, own] of versions ? Map.groupBy(lines, (line) => line.sign) : []) {
      const key = JSON.stringify([versions![sign], init.unmask]);
      if (clean.has(key)) continue;
      if (!wanted.has(key)) wanted.set(key, { ...versions![sign], uses: [] });
      wanted.get(key)!.uses.push(own);
    }
  }

  const pending = wanted.entries();
  for await (const text of readBlobs(
    repository,
    [...wanted.values()].map(({ blob }) => blob),
  )) {
    const [key, { file, uses }] = pending.next().value!;
    // A version that cannot be read is masked as a whole.
    const masked =
      text === undefined || lacksMaskedColumn(file, text, init)
        ? ''
        : maskExportedRows(file, await maskFile(file, text, init), init);
    if (masked === text) {
      if (clean.size >= cleanMax) clean.clear();
      clean.add(key);
      continue;
    }

    const lines = masked.split('\n');
    // A slice would keep the whole version in memory.
    for (const line of uses.flat()) {
      if (line.text !== '') line.text = Buffer.from(lines[line.number - 1] || credentialMask).toString();
    }
  }
  return diffs;
}

/** A version of a table that lacks a masked column may have that column under another name. */
function lacksMaskedColumn(file: string, text: string, { unmask = [] }: MaskInit): boolean {
  const prefix = `!${tableOfFile(file)}.`;
  const masks = /\.[ct]sv$/i.test(file) ? unmask.filter((rule) => rule.startsWith(prefix)) : [];
  if (masks.length === 0) return false;

  const cells = text
    .slice(0, headerCharsMax)
    .split(/[\t\r\n,;|]/)
    .map(normalizeField);
  return masks.some((mask) => !cells.includes(normalizeField(mask.slice(prefix.length))));
}

/** An earlier version of a note may have had a dump, to which nobody has consented. */
function maskExportedRows(file: string, text: string, { unmask = [] }: MaskInit): string {
  const masks = unmask.filter((rule) => rule.startsWith('!'));
  if (masks.length === 0 || !proseName.test(file)) return text;

  const columns = masks.map((mask) => normalizeField(mask.split('.').at(-1)!));
  return text.replaceAll(/.+/g, (line) => (isRow(line, columns) ? credentialMask : line));
}
