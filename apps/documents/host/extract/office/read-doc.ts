/** Word 97–2003 documents. @see [MS-DOC] 2.4 */
import iconv from 'iconv-lite';
import { type Block, type Content, type Reading, skipHidden, Unreadable } from '../extracted.ts';
import { appendMargins, Flow, labelled } from '../flow.ts';
import { writeSymbols } from '../notation.ts';
import {
  type FormatRun,
  readLists,
  readPieces,
  readRuns,
  readStyles,
  tableDefinition,
} from './doc-structures.ts';
import { Numbering } from './numbering.ts';
import { RowCollector } from './row-collector.ts';

/** A stream of a compound file by its name. */
export type Streams = (name: string) => Buffer | undefined;

const codes = {
  deleted: 0x0800,
  struck: 0x0837,
  hidden: 0x083c,
  script: 0x2a48,
  symbol: 0x6a09,
  characterStyle: 0x4a30,
  inTable: 0x2416,
  rowEnd: 0x2417,
  innerCellEnd: 0x244b,
  listDepth: 0x260a,
  list: 0x460b,
  outline: 0x2640,
} as const;
/** The stories follow each other in the text, in this order. The file's header has their lengths. */
const storyLabels = [
  '',
  'Notes:',
  'Page header or footer:',
  '',
  'Comment:',
  'Notes:',
  'Text box:',
  'Text box:',
];
const signs: Readonly<Record<number, string>> = { 9: '\t', 11: '\n', 12: '\n', 14: '\n', 30: '-' };
const word97 = 0xc1;
const titleStyle = 62;
const inheritanceMax = 20;

export function readDoc(streams: Streams, reading: Reading): Content {
  const main = streams('WordDocument')!;
  if (main.readUInt16LE(2) < word97 - 1) {
    throw new Unreadable('is from Word 95 or older; save it as .docx, or name a converter');
  }
  if (main.readUInt16LE(10) & 0x100) throw new Unreadable('is encrypted; save it without a password');
  const tableName = main.readUInt16LE(10) & 0x200 ? '1Table' : '0Table';
  const table = streams(tableName) ?? Buffer.alloc(0);
  const offsetOf = (entry: number) => main.readUInt32LE(0x9a + 8 * entry);
  const part = (entry: number) =>
    table.subarray(offsetOf(entry), offsetOf(entry) + main.readUInt32LE(0x9e + 8 * entry));
  const styles = readStyles(part(1));
  const characterAt = readRuns(part(12), main, 'character');
  const paragraphAt = readRuns(part(13), main, 'paragraph', streams('Data'));
  const pieces = readPieces(part(33));
  const lists = readLists(table.subarray(offsetOf(73)), part(74));
  const numbering = new Numbering();

  function inherited(code: number, style: number | undefined): Buffer | undefined {
    for (
      let at = styles[style ?? -1], step = 0;
      at !== undefined && step < inheritanceMax;
      at = styles[at.base], step++
    ) {
      if (at.properties.has(code)) return at.properties.get(code);
    }
    return undefined;
  }

  function endParagraph(
    flow: Flow,
    rows: RowCollector,
    run: FormatRun | undefined,
    isCellEnd: boolean,
  ): void {
    const property = (code: number) => run?.properties.get(code) ?? inherited(code, run?.style);
    if (property(codes.rowEnd)?.[0]) {
      const definition = property(tableDefinition) ?? Buffer.alloc(3);
      const count = definition[2]!;
      const edges = Array.from({ length: count && count + 1 }, (_, at) => definition.readInt16LE(3 + 2 * at));
      rows.endRow(
        edges,
        edges.map((_, at) => ((definition[5 + 2 * count + 20 * at] ?? 0) & 0x60) === 0x20),
      );
      return;
    }
    const list = lists[(property(codes.list)?.readInt16LE(0) ?? 0) - 1];
    const depth = property(codes.listDepth)?.[0] ?? 0;
    if (list !== undefined) {
      flow.marker = numbering.next(list.id, list.levels, depth, list.restarts.get(depth));
    }
    list?.restarts.delete(depth);
    const id = styles[run?.style ?? 0]?.id ?? 0;
    const outline = id >= 1 && id <= 9 ? id : (property(codes.outline)?.[0] ?? 9) + 1;
    if (property(codes.innerCellEnd)?.[0]) flow.write(' |');
    const outlineLevel = outline <= 9 ? outline + 1 : undefined;
    rows.endParagraph(id === titleStyle ? 1 : outlineLevel, property(codes.inTable)?.[0] === 1, isCellEnd);
  }

  function readStory(from: number, to: number): Block[] {
    const flow = new Flow();
    const rows = new RowCollector(flow);
    /** For each open field, its code until the result begins. */
    const fields: (string | undefined)[] = [];
    let noteCount = 0;
    for (const { start, end, width, offset } of pieces) {
      const first = offset + (Math.max(start, from) - start) * width;
      const stored = main.subarray(first, Math.max(first, offset + (Math.min(end, to) - start) * width));
      const text = width === 1 ? iconv.decode(stored, 'cp1252') : stored.toString('utf16le');
      for (let at = 0; at < text.length; at++) {
        const code = text.charCodeAt(at);
        const character = characterAt(first + at * width);
        const paragraph = paragraphAt(first + at * width);
        const property = (name: number) =>
          character?.properties.get(name) ??
          inherited(name, character?.properties.get(codes.characterStyle)?.readUInt16LE(0)) ??
          inherited(name, paragraph?.style);
        const isOn = (name: number) => ((property(name)?.[0] ?? 0) & 1) === 1;
        if (code === 0x13) {
          fields.push('');
        } else if (code === 0x14 || code === 0x15) {
          const instruction = fields.pop() ?? '';
          if (/^\s*(FORMCHECKBOX|FORMDROPDOWN)/.test(instruction)) {
            reading.missed.add('check boxes and drop-down fields');
          }
          if (/^\s*EMBED/.test(instruction)) reading.missed.add('embedded objects');
          if (code === 0x14) fields.push(undefined);
        } else if (code === 7 || (code === 13 && !isOn(codes.deleted))) {
          endParagraph(flow, rows, paragraph, code === 7);
        } else if (fields.some((field) => field !== undefined)) {
          fields[fields.length - 1] = fields.at(-1)?.concat(text[at]!);
        } else if (isOn(codes.deleted) || (isOn(codes.hidden) && code > 32 && skipHidden(reading, 'text'))) {
          // Deleted and hidden text is left out.
        } else if (code === 1 || code === 8) {
          reading.pictures.add('pictures');
        } else if (code === 2) {
          flow.write(`[${++noteCount}]`);
        } else {
          const symbol = character?.properties.get(codes.symbol)?.readUInt16LE(2);
          const printable = symbol === undefined ? text[at]! : String.fromCharCode(symbol);
          const shown = code < 32 ? (signs[code] ?? '') : printable;
          const script = ([undefined, 'super', 'sub'] as const)[property(codes.script)?.[0] ?? 0];
          flow.write(/[\uf021-\uf0ff]/.test(shown) ? writeSymbols(shown, fontOf(character)) : shown, {
            script,
            isStruck: isOn(codes.struck),
          });
        }
      }
    }
    rows.endParagraph(undefined, false, false);
    return flow.blocks;
  }

  /** The name of a symbol's font. Each entry of the font table has its length, 39 bytes of metrics, and the name. */
  function fontOf(run: FormatRun | undefined): string {
    const fonts = part(15);
    let at = 4;
    for (
      let left = (run?.properties.get(codes.symbol) ?? run?.properties.get(0x4a4f))?.readUInt16LE(0) ?? 0;
      left > 0 && at < fonts.length;
      left--
    ) {
      at += 1 + fonts[at]!;
    }
    return fonts.toString('utf16le', at + 40, at + 1 + (fonts[at] ?? 0)).split('\0')[0]!;
  }

  let position = 0;
  const [body = [], ...others] = storyLabels.map((label, story) => {
    const from = position;
    position += main.readUInt32LE(0x4c + 4 * story);
    const blocks = readStory(from, position);
    return story === 0 ? blocks : labelled(label, blocks);
  });
  return { blocks: appendMargins(body, others.flat()) };
}
