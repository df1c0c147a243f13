/** Turns positioned text into paragraphs, headings and tables. PDF pages and recognised images both use it. */
import type { Block } from '../extracted.ts';
import { writeRow } from '../notation.ts';
import type { Fragment } from './fragments.ts';
import { type PageText, removeFurniture } from './furniture.ts';
import { splitNarrowColumns } from './narrow-columns.ts';
import { arrangeFlows, type Row } from './rows.ts';
import { findTables, type Grid } from './tables.ts';

/** A step between two lines of more than this many font sizes begins a paragraph, unless the page is double-spaced. */
const paragraphGap = 1.55;
const headingCharsMax = 140;
const unspaced = String.raw`[\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}\p{sc=Thai}ー、。，]`;
const unspacedBreak = new RegExp(`(?<=${unspaced})\n(?=${unspaced})`, 'gu');

export function layOut(allPages: readonly PageText[]): Block[] {
  const pages = removeFurniture(allPages);
  const fragments = pages.flatMap(({ layers }) => layers.flat());
  const unwrap = createUnwrapper(fragments);
  const findLevel = createHeadingFinder(fragments);
  const blocks: Block[] = [];
  let previous: Grid | undefined;
  for (const { page, layers, isRecognised } of pages) {
    const place = { page, isRecognised };
    const toRow = (cells: readonly string[]) => ({ ...place, text: writeRow(cells.map(unwrap)) });
    let last: Grid | undefined;
    for (const [layer, flows] of layers.map((layer) => arrangeFlows(splitNarrowColumns(layer))).entries()) {
      for (const flow of flows) {
        for (const part of groupParagraphs(findTables(flow, layer === 0 ? previous : undefined))) {
          if (layer === 0) {
            if ('body' in part) last = part;
            else if (part.length !== 1) last = undefined;
          }
          if ('body' in part) {
            const { header, body, isContinued } = part;
            blocks.push({ header: header.map(toRow), rows: body.map(toRow), isContinued });
            continue;
          }
          const text = splitAtBreaks(part, flow)
            .map((lines) => unwrap(lines.map(writeLine).join('\n')))
            .join('\n');
          blocks.push({ ...place, text, level: layer === 0 ? findLevel(part, text) : undefined });
        }
      }
    }
    previous = last;
  }
  return blocks;
}

/** A space between two numbers would look like a thousands separator. */
const writeLine = ({ cells }: Row) =>
  cells
    .map(({ text }, at) =>
      /\d\W?$/.test(cells[at - 1]?.text ?? '') && /^\W?\d/.test(text) ? `| ${text}` : text,
    )
    .join(' ');

/** Keeps the line breaks that the author typed, as in an address or a receipt: there the next word would have fitted. */
function splitAtBreaks(paragraph: readonly Row[], flow: readonly Row[]): Row[][] {
  const rightOf = ({ cells }: Row) => cells.at(-1)!.right;
  const sample = flow
    .slice(0, 100)
    .map(rightOf)
    .sort((a, b) => a - b);
  const margin = paragraph.reduce(
    (most, row) => Math.max(most, rightOf(row)),
    sample[Math.floor(0.7 * sample.length)]!,
  );
  const groups: Row[][] = [];
  for (const [at, row] of paragraph.entries()) {
    const above = paragraph[at - 1];
    const { text } = row.cells[0]!;
    const wordWidth = row.size * (2 + 0.6 * `${text} `.indexOf(' '));
    const end = above?.cells.at(-1)?.text ?? '';
    const isShort = above !== undefined && rightOf(above) + wordWidth < margin && !/[-‐]$/.test(end);
    const startsItem = !/^\p{Ll}/u.test(text) && (isShort || /\d[.,]\d\d$/.test(end));
    if (above === undefined || startsItem) {
      groups.push([]);
    }
    groups.at(-1)!.push(row);
  }
  return groups;
}

function groupParagraphs(parts: readonly (Row | Grid)[]): (Row[] | Grid)[] {
  const rows = parts.filter((part) => 'cells' in part);
  const steps = rows.slice(1).map((row, at) => (row.top - rows[at]!.bottom) / row.size);
  const usualStep = steps.sort((a, b) => a - b)[Math.floor(steps.length / 5)] ?? 0;
  const stepMax = steps.length > 8 ? Math.max(paragraphGap, Math.min(usualStep * 1.15, 2.6)) : paragraphGap;
  const groups: (Row[] | Grid)[] = [];
  for (const part of parts) {
    const group = groups.at(-1);
    if ('body' in part) groups.push(part);
    else if (Array.isArray(group) && continues(group, part, stepMax)) group.push(part);
    else groups.push([part]);
  }
  return groups;
}

function continues(paragraph: readonly Row[], row: Row, stepMax: number): boolean {
  const above = paragraph.at(-1)!;
  const a = above.cells.at(-1)!;
  const b = row.cells[0]!;
  if (row.top - above.bottom > stepMax * row.size || Math.abs(a.size - b.size) > 0.12 * b.size) return false;
  const isAside = /^\(.*\)$/.test(b.text) && !/\p{Ll}{3}/u.test(a.text) && a.text[0] !== '(';
  if (/^[•◦▪■●]/.test(b.text) || isAside) return false;
  // An item begins like `1. Scope`, `2.3 Scope` or `(a) Scope`.
  const isItem = ({ cells }: Row) => /^(\d+\.|\d+(\.\d+)+\.?|\(?\w{1,3}\)) \p{Lu}/u.test(cells[0]!.text);
  const isNextItem = isItem(paragraph[0]!) && Math.abs(paragraph[0]!.cells[0]!.left - b.left) < 0.1 * b.size;
  const endsItem = isNextItem || /[.:;]$/.test(a.text) || a.right < b.right - 3 * b.size;
  if (isItem(row) && endsItem) return false;
  // A short first line in a font of its own is a heading, even without a distance below it.
  const isShort = a.right - a.left < 0.8 * (b.right - b.left) || b.text.startsWith('(');
  const isHeading = paragraph.length === 1 && a.font !== '' && a.font !== b.font && isShort;
  return !isHeading;
}

/**
 * Joins the lines of a paragraph or cell. A hyphen at the end of a line was added by the typesetter, unless the rest
 * of the document shows that the word is a compound.
 */
function createUnwrapper(fragments: readonly Fragment[]): (text: string) => string {
  let words: Set<string> | undefined;
  function isCompound(first: string, second: string): boolean {
    words ??= new Set(
      fragments
        .map(({ text }) => text.toLowerCase())
        .join('\n')
        // Words that are hyphenated at the end of a line are left out.
        .replaceAll(/(?<!\p{L})\p{L}+[-‐]\n\p{L}+/gu, '')
        .match(/\p{L}+(-\p{L}+)?/gu),
    );
    if (words.has(first + second)) return false;
    const areWords = [first, second].every((part) => part.length > 2 && words?.has(part));
    return areWords || words.has(`${first}-${second}`);
  }
  return (text) =>
    text
      // Joins a word that is hyphenated at the end of a line. A compound keeps its hyphen.
      .replaceAll(/(?<!\p{L})(\p{L}+)[-‐]\n(?=(\p{Ll}+))/gu, (_, first: string, second: string) =>
        !/\p{Ll}$/u.test(first) || isCompound(first.toLowerCase(), second) ? `${first}-` : first,
      )
      .replaceAll(/\u00ad\n|(?<=[\p{L}\d][-‐‑])\n/gu, '')
      .replaceAll(unspacedBreak, '')
      // A line break becomes a space, except between two digits.
      .replaceAll(/(?<=\d)\n(?!\d)|(?<!\d)\n/g, ' ');
}

/** A heading is a short paragraph in larger type than the body, or in another font. Call it in document order. */
function createHeadingFinder(fragments: readonly Fragment[]) {
  const fonts = new Map<string, number>();
  const sizes = new Map<number, number>();
  let total = 0;
  for (const { text, font, size } of fragments) {
    fonts.set(font, (fonts.get(font) ?? 0) + text.length);
    sizes.set(Math.round(size), (sizes.get(Math.round(size)) ?? 0) + text.length);
    total += text.length;
  }
  const bodySize = [...sizes].sort((a, b) => b[1] - a[1])[0]?.[0] ?? 0;
  const open: { readonly style: string; readonly rank: number }[] = [];
  return (rows: readonly Row[], text: string): number | undefined => {
    const { font, size } = rows[0]!.cells.at(-1)!;
    const isShaped = rows.length <= 3 && text.length <= headingCharsMax && rows[0]!.cells.length <= 2;
    if (!isShaped || !/\p{L}{2}/u.test(text) || /^[(•]|[,;]$/.test(text)) return undefined;
    const isOwnFont = font !== '' && fonts.get(font)! < 0.25 * total && size > 0.93 * bodySize;
    if (size < 1.15 * bodySize && (!isOwnFont || /[.:]$/.test(text))) return undefined;
    const rank = Math.round(size);
    const style = `${font} ${rank}`;
    const same = open.findIndex((ancestor) => ancestor.style === style);
    if (same >= 0) open.length = same;
    while ((open.at(-1)?.rank ?? rank) < rank) open.pop();
    return open.push({ style, rank });
  };
}
