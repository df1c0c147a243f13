/** A diff lacks the context by which a key or a column is recognised. So its lines come from the masked versions. */
import { credentialMask, type MaskInit } from '../../../host/release/credentials.ts';
import { maskFile } from '../../../host/release/mask-file.ts';
import { readBlobs } from './read-blobs.ts';

interface ChangedLine {
  readonly sign: '-' | '+';
  readonly blob: string;
  readonly number: number;
  /** Unset until its version has been masked. */
  text?: string | undefined;
}

export interface Diff {
  /** Relative to the folder. It is `undefined` if git had to escape the name. */
  readonly file: string | undefined;
  /** `undefined` if they are too long to show. */
  readonly lines: readonly ChangedLine[] | undefined;
}

/** The changes of older versions are not shown. */
const maskedCharsMax = 2 ** 30;

/** Parses one file's part of `git log -U0 --full-index`. */
export function parseDiff(diff: string, charsMax: number): Diff {
  const [names = '', ...rest] = diff.split('\n');
  const [, before = '', after = ''] = /\nindex (\w+)\.\.(\w+)/.exec(diff) ?? [];
  const isSubmodule = /\n(?:index \S+|\w+ file mode) 160000\n/.test(diff);
  const lines: ChangedLine[] = [];
  let numbers: Record<ChangedLine['sign'], number> | undefined;
  let chars = 0;

  for (const line of rest) {
    const hunk = /^@@ -(\d+)\S* \+(\d+)/.exec(line);
    if (hunk !== null) numbers = { '-': Number(hunk[1]), '+': Number(hunk[2]) };
    const sign = line[0];
    if (numbers === undefined || (sign !== '-' && sign !== '+')) continue;
    chars += line.length + 1;
    if (chars > charsMax) break;
    lines.push({
      sign,
      blob: sign === '-' ? before : after,
      number: numbers[sign],
      text: isSubmodule ? line.slice(1) : undefined,
    });
    numbers[sign] += 1;
  }
  return {
    file: names.startsWith('"') ? undefined : names.slice(0, names.length / 2),
    lines: chars > charsMax ? undefined : lines,
  };
}

/** Fills in the text of the lines. Each version is read and masked once. */
export async function maskDiffs(folder: string, diffs: readonly Diff[], init: MaskInit): Promise<void> {
  const wanted = diffs.flatMap(({ file = '', lines = [] }) =>
    lines.filter(({ text }) => text === undefined).map((line) => ({ file, line })),
  );
  const versions = [...Map.groupBy(wanted, ({ file, line }) => `${line.blob} ${file}`).values()];
  const pending = versions.values();
  let chars = 0;

  for await (const text of readBlobs(
    folder,
    versions.map(([first]) => first!.line.blob),
  )) {
    const uses = pending.next().value!;
    if (text === undefined) continue;
    chars += text.length;
    if (chars > maskedCharsMax) return;

    const masked = await maskFile(uses[0]!.file, text, init);
    const lines = masked.split('\n');
    const originals = masked === text ? lines : text.split('\n');
    for (const { line } of uses) {
      const shown = lines[line.number - 1] || (originals[line.number - 1] ? credentialMask : '');
      // A slice would keep the whole version in memory.
      line.text = Buffer.from(shown).toString();
    }
  }
}

/** Returns `undefined` unless every line has been masked. */
export function showDiff({ lines }: Diff): string | undefined {
  if (lines?.some(({ text }) => text === undefined)) return undefined;
  // A sign right before a word would join it to that word.
  return lines?.map(({ sign, text }) => `${sign} ${text}`).join('\n');
}
