/** The tables of a Word 97–2003 file that say where its text is and how it is formatted. @see [MS-DOC] 2.8 and 2.9 */
import type { ListLevel } from './numbering.ts';

/** Operands by property code ("sprm"). */
export type Properties = ReadonlyMap<number, Buffer>;

/** The formatting of the bytes of the main stream before `end`. */
export interface FormatRun {
  readonly end: number;
  readonly style: number;
  readonly properties: Properties;
}

export interface DocStyle {
  /** The built-in identifier: 1 to 9 are headings. */
  readonly id: number;
  readonly base: number;
  readonly properties: Properties;
}

export interface DocList {
  /** Lists with one id share their count. */
  readonly id: number;
  readonly levels: readonly ListLevel[];
  /** The numbers at which this list restarts, by depth. */
  readonly restarts: Map<number, number>;
}

const operandBytes = [1, 1, 2, 4, 2, 2, 0, 3] as const;
export const tableDefinition = 0xd608;
/** Points to properties that are too large for their page. */
const hugeProperties = 0x6646;
const pageBytes = 512;
const formats: Readonly<Record<number, string>> = {
  1: 'upperRoman',
  2: 'lowerRoman',
  3: 'upperLetter',
  4: 'lowerLetter',
  22: 'decimalZero',
  23: 'bullet',
  255: 'none',
};

function readProperties(list: Buffer, data?: Buffer): Properties {
  const properties = new Map<number, Buffer>();
  for (let at = 0; at + 2 < list.length;) {
    const code = list.readUInt16LE(at);
    let bytes = operandBytes[code >> 13];
    if (!bytes) {
      // An operand of variable size begins with its length.
      const statedLength = code === tableDefinition ? list.readUInt16LE(at + 2) : list[at + 2]!;
      bytes = statedLength + 1;
    }
    properties.set(code, list.subarray(at + 2, at + 2 + bytes));
    at += 2 + bytes;
  }
  const offset = properties.get(hugeProperties)?.readUInt32LE(0);
  if (offset === undefined || data === undefined) return properties;
  return new Map([
    ...properties,
    ...readProperties(data.subarray(offset + 2, offset + 2 + data.readUInt16LE(offset))),
  ]);
}

/** The pieces of the text: their character positions, and where the main stream stores them. */
export function readPieces(table: Buffer) {
  let at = 0;
  while (table[at] === 1) at += 3 + table.readUInt16LE(at + 1);
  const list = table.subarray(at + 5);
  const count = Math.floor((list.length - 4) / 12);
  return Array.from({ length: count }, (_, piece) => {
    const place = list.readUInt32LE(4 * (count + 1) + 8 * piece + 2);
    const isNarrow = (place & 0x40000000) !== 0;
    const start = list.readUInt32LE(4 * piece);
    const end = list.readUInt32LE(4 * piece + 4);
    return { start, end, width: isNarrow ? 1 : 2, offset: isNarrow ? (place & 0x3fffffff) / 2 : place };
  });
}

/** Returns the lookup of the run that holds a byte of the main stream. */
export function readRuns(index: Buffer, main: Buffer, kind: 'character' | 'paragraph', data?: Buffer) {
  const runs: FormatRun[] = [];
  const pageCount = Math.floor((index.length - 4) / 8);
  for (let number = 0; number < pageCount; number++) {
    const from = (index.readUInt32LE(4 * (pageCount + 1 + number)) & 0x3fffff) * pageBytes;
    const page = main.subarray(from, from + pageBytes);
    const count = page[pageBytes - 1] ?? 0;
    for (let run = 0; run < count; run++) {
      const end = page.readUInt32LE(4 * run + 4);
      const entryBytes = kind === 'character' ? 1 : 13;
      const at = 2 * page[4 * (count + 1) + run * entryBytes]!;
      if (at === 0) {
        runs.push({ end, style: 0, properties: new Map() });
      } else if (kind === 'character') {
        runs.push({ end, style: 0, properties: readProperties(page.subarray(at + 1, at + 1 + page[at]!)) });
      } else {
        const isSizeInSecondByte = page[at] === 0;
        const list = isSizeInSecondByte
          ? page.subarray(at + 2, at + 2 + 2 * page[at + 1]!)
          : page.subarray(at + 1, at + 2 * page[at]!);
        runs.push({
          end,
          style: list.length < 2 ? 0 : list.readUInt16LE(0),
          properties: readProperties(list.subarray(2), data),
        });
      }
    }
  }
  return (offset: number): FormatRun | undefined => {
    let low = 0;
    let high = runs.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (runs[middle]!.end <= offset) low = middle + 1;
      else high = middle;
    }
    return runs[low];
  };
}

export function readStyles(sheet: Buffer): (DocStyle | undefined)[] {
  const styles: (DocStyle | undefined)[] = [];
  for (let at = 2 + sheet.readUInt16LE(0); at + 2 <= sheet.length; at += 2 + sheet.readUInt16LE(at)) {
    const style = sheet.subarray(at + 2, at + 2 + sheet.readUInt16LE(at));
    if (style.length === 0) {
      styles.push(undefined);
      continue;
    }
    const kind = style[2]! & 15;
    const properties = new Map<number, Buffer>();
    let part = sheet.readUInt16LE(4) + 4 + 2 * style.readUInt16LE(sheet.readUInt16LE(4));
    const skipsByKind: Record<number, number[]> = { 1: [2, 0], 2: [0] };
    // A paragraph style has paragraph properties behind its own number, and then character properties.
    for (const skip of skipsByKind[kind] ?? []) {
      const bytes = part + 2 > style.length ? 0 : style.readUInt16LE(part);
      for (const [code, operand] of readProperties(style.subarray(part + 2 + skip, part + 2 + bytes))) {
        properties.set(code, operand);
      }
      part += 2 + bytes + (bytes % 2);
    }
    styles.push({ id: style.readUInt16LE(0) & 0xfff, base: style.readUInt16LE(2) >> 4, properties });
  }
  return styles;
}

/** `definitions` must reach to the end of its stream, because the levels follow the declared length. */
export function readLists(definitions: Buffer, uses: Buffer): DocList[] {
  if (uses.length === 0) return [];
  let at = 2 + 28 * definitions.readUInt16LE(0);
  function readLevel(from: Buffer): ListLevel {
    const text = at + 28 + from[at + 24]! + from[at + 25]!;
    const end = text + 2 + 2 * from.readUInt16LE(text);
    const template = Array.from(from.toString('utf16le', text + 2, end), (character) =>
      character < '\t' ? `%${character.charCodeAt(0) + 1}` : character,
    );
    const level = {
      start: from.readInt32LE(at),
      format: formats[from[at + 4]!] ?? 'decimal',
      template: template.join(''),
      isLegal: (from[at + 5]! & 4) !== 0,
    };
    at = end;
    return level;
  }
  const byId = new Map<number, ListLevel[]>();
  for (let list = 0; list < definitions.readUInt16LE(0); list++) {
    const length = definitions[2 + 28 * list + 26]! & 1 ? 1 : 9;
    byId.set(
      definitions.readInt32LE(2 + 28 * list),
      Array.from({ length }, () => readLevel(definitions)),
    );
  }
  const count = Math.min(uses.readUInt32LE(0), uses.length / 16);
  at = 4 + 16 * count;
  return Array.from({ length: count }, (_, use) => {
    const id = uses.readInt32LE(4 + 16 * use);
    const list = { id, levels: [...(byId.get(id) ?? [])], restarts: new Map<number, number>() };
    at += 4;
    for (let left = uses[4 + 16 * use + 12]!; left > 0 && at + 8 <= uses.length; left--) {
      const start = uses.readInt32LE(at);
      const flags = uses[at + 4]!;
      at += 8;
      if (flags & 0x20) list.levels[flags & 15] = readLevel(uses);
      if (flags & 0x10) list.restarts.set(flags & 15, flags & 0x20 ? list.levels[flags & 15]!.start : start);
    }
    return list;
  });
}
