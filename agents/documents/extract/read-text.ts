/** Plain text, source code, Markdown and tables. Blocks keep their line numbers. */
import type { Block } from './extracted.ts';

/** A longer line is treated as a paragraph, because word processors save text without blank lines. */
const wrappedCharsMax = 200;

export function readText(text: string, isMarkdown: boolean): readonly Block[] {
  const blocks: Block[] = [];
  let lines: string[] = [];
  let isInCode = false;
  const flush = (nextLine: number) => {
    if (lines.length > 0) blocks.push({ line: nextLine - lines.length, text: lines.join('\n') });
    lines = [];
  };
  const all = [...text.split(/\r\n?|\n/), ''];
  for (const [at, line] of all.entries()) {
    if (/^ {0,3}(```|~~~)/.test(line)) isInCode = !isInCode;
    const level = isMarkdown && !isInCode ? /^(#{1,6})\s+\S/.exec(line)?.[1]?.length : undefined;
    if (level !== undefined || line.trim() === '') flush(at + 1);
    if (level !== undefined) blocks.push({ line: at + 1, level, text: line });
    else if (line.trim() !== '') lines.push(line);
    if (line.length > wrappedCharsMax) flush(at + 2);
  }
  return blocks;
}

/** The first row that is not empty counts as the header. */
export function readRows(lines: readonly string[]): readonly Block[] {
  const rows = lines.map((text, at) => ({ text, line: at + 1 })).filter(({ text }) => text.trim() !== '');
  return [{ header: rows.slice(0, 1), rows: rows.slice(1) }];
}
