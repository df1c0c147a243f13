/** Plain text, source code, Markdown and CSV. Blocks keep their line numbers. */
import { sniffDelimiter } from '../../../../analysis/tables/dialect.ts';
import type { Block, Content, TextBlock } from './extracted.ts';
import { arrangeRows, type GridRow } from './table.ts';

/** A longer line is treated as a paragraph, because word processors save text without blank lines. */
const wrappedCharsMax = 200;
/** A quotation mark that stays open for longer is taken as ordinary text. */
const fieldLinesMax = 100;
const splitLines = (text: string) => text.split(/\r\n?|\n/);

export function readText(text: string, isMarkdown = false): Content {
  const blocks: Block[] = [];
  const frontMatter = (isMarkdown && /^---\r?\n(.{0,5000}?)\n---/s.exec(text)?.[1]) || '';
  const bodyAt = frontMatter === '' ? 0 : splitLines(frontMatter).length + 2;
  let lines: TextBlock[] = [];
  let isInCode = false;
  function flush(): void {
    const ruleAt = isMarkdown && !isInCode ? lines.findIndex(({ text }) => isTableRule(text)) : -1;
    const prose = ruleAt > 0 ? lines.slice(0, ruleAt - 1) : lines;
    if (prose.length > 0) {
      blocks.push({ line: prose[0]!.line, text: prose.map((block) => block.text).join('\n') });
    }
    if (ruleAt > 0) {
      blocks.push({ header: lines.slice(ruleAt - 1, ruleAt + 1), rows: lines.slice(ruleAt + 1) });
    }
    lines = [];
  }
  for (const [at, line] of [...splitLines(text), ''].entries()) {
    if (/^ {0,3}(```|~~~)/.test(line)) isInCode = !isInCode;
    const isMarkup = isMarkdown && !isInCode && at >= bodyAt;
    if (isMarkup && lines.length === 1 && /^(={2,}|-{2,})\s*$/.test(line)) {
      blocks.push({ ...lines.pop()!, level: line.startsWith('=') ? 1 : 2 });
      continue;
    }
    const level = isMarkup ? /^(#{1,6})\s+\S/.exec(line)?.[1]?.length : undefined;
    if (level !== undefined || line.trim() === '') flush();
    if (level !== undefined) blocks.push({ line: at + 1, level, text: line });
    else if (line.trim() !== '') lines.push({ line: at + 1, text: line });
    const isTableRow = isMarkup && line.includes('|');
    if (line.length > wrappedCharsMax && !isTableRow) flush();
  }
  const day = /^date: *["']?(\d{4}-\d\d-\d\d)/m.exec(frontMatter)?.[1];
  return { blocks, title: /^title: *["']?(.*?)["']?\r?$/m.exec(frontMatter)?.[1], date: new Date(day ?? '') };
}

const isTableRule = (line: string) => /^[\s|:-]+$/.test(line) && line.includes('|') && line.includes('-');

/** The rows keep their text. They are split into cells only to find the header. */
export function readCsv(text: string): Content {
  const lines = splitLines(text);
  const separator = sniffDelimiter(text);
  const isOpen = (line: string) => line.split('"').length % 2 === 0;
  const rows: GridRow[] = [];
  for (let at = 0; at < lines.length; at++) {
    const isWrapped = isOpen(lines[at]!) && `${separator}${lines[at]}`.includes(`${separator}"`);
    const more = isWrapped ? lines.slice(at + 1, at + fieldLinesMax).findIndex(isOpen) + 1 : 0;
    const record = lines.slice(at, at + more + 1).join(' ');
    const cells = record
      .replaceAll(/"([^"]*)"/g, (_, field: string) => field.replaceAll(separator, ' '))
      .split(separator);
    // Excel's first line may name the separator.
    if (at > 0 || !/^sep=.$/i.test(record)) rows.push({ cells, text: record, line: at + 1 });
    at += more;
  }
  return { blocks: arrangeRows(rows) };
}
