/** Plain text, source code, Markdown and tables. Blocks keep their line numbers. */
import type { TextBlock } from './extracted.ts';

/** A longer line is treated as a paragraph, because word processors save text without blank lines. */
const wrappedCharsMax = 200;
/** Rows of a table are grouped up to this size, and each group repeats the header. */
const rowGroupChars = 600;

export function readText(text: string, isMarkdown: boolean): readonly TextBlock[] {
  const blocks: TextBlock[] = [];
  let lines: string[] = [];
  let heading: string | undefined;
  let isInCode = false;
  const flush = (nextLine: number) => {
    if (lines.length > 0) blocks.push({ heading, line: nextLine - lines.length, text: lines.join('\n') });
    lines = [];
  };
  const all = [...text.split(/\r\n?|\n/), ''];
  for (const [at, line] of all.entries()) {
    if (/^ {0,3}(```|~~~)/.test(line)) isInCode = !isInCode;
    const title = isMarkdown && !isInCode ? /^#{1,6}\s+(\S.*)/.exec(line)?.[1] : undefined;
    if (title !== undefined || line.trim() === '') flush(at + 1);
    if (title !== undefined) heading = title.trim();
    if (line.trim() !== '') lines.push(line);
    if (line.length > wrappedCharsMax) flush(at + 2);
  }
  return blocks;
}

/** The first row that is not empty counts as the header. */
export function readRows(rows: readonly string[], heading?: string): readonly TextBlock[] {
  const headerAt = rows.findIndex((row) => row.trim() !== '');
  if (headerAt < 0) return [];
  const blocks = [{ heading, line: headerAt + 1, text: rows[headerAt]! }];
  const header = rows[headerAt]!.slice(0, rowGroupChars / 2);
  for (const [at, row] of rows.entries()) {
    if (at <= headerAt || row.trim() === '') continue;
    const last = blocks.at(-1)!;
    if (last.text.length < rowGroupChars) last.text += `\n${row}`;
    else blocks.push({ heading, line: at + 1, text: `${header}\n${row}` });
  }
  return blocks;
}
