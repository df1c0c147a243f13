/** PowerPoint 97–2003 presentations. A slide counts as a page. @see [MS-PPT] 2.1.2 */
import { type Block, type Content, type Reading, skipHidden, Unreadable } from '../extracted.ts';
import { appendMargins, Flow, labelled, scriptOfRise, withPage } from '../flow.ts';
import { buildTable } from '../table.ts';
import type { Streams } from './read-doc.ts';

interface Atom {
  readonly type: number;
  readonly instance: number;
  readonly isContainer: boolean;
  readonly data: Buffer;
}

const types = {
  slide: 1007,
  slideReference: 1011,
  slideShow: 1017,
  object: 3009,
  placeholder: 3011,
  textReference: 3998,
  textHeader: 3999,
  wideText: 4000,
  textStyle: 4001,
  narrowText: 4008,
  string: 4026,
  footers: 4057,
  slideList: 4080,
  group: 0xf003,
  shape: 0xf004,
  textBox: 0xf00d,
  anchor: 0xf00f,
  groupOptions: 0xf122,
} as const;
/** The fields of a paragraph's and a character's format, in stored order: the bits that announce each, and its bytes. */
const paragraphFields = [
  [0xf, 2],
  [0x80, 2],
  [0x10, 2],
  [0x40, 2],
  [0x20, 4],
  [0x800, 2],
  [0x1000, 2],
  [0x2000, 2],
  [0x4000, 2],
  [0x100, 2],
  [0x400, 2],
  [0x8000, 2],
  [0x100000, 0],
  [0x10000, 2],
  [0xe0000, 2],
  [0x200000, 2],
] as const;
const characterFields = [
  [0xffff, 2],
  [0x10000, 2],
  [0x200000, 2],
  [0x400000, 2],
  [0x800000, 2],
  [0x20000, 2],
  [0x40000, 4],
  [0x80000, 2],
] as const;
const tableOption = 0x39f;

export function readPpt(streams: Streams, reading: Reading): Content {
  const stream = streams('PowerPoint Document')!;
  const atomAt = (offset: number | undefined) =>
    offset === undefined ? undefined : split(stream.subarray(offset), 1)[0];
  const lastEdit = atomAt(streams('Current User')?.readUInt32LE(16));
  if (lastEdit === undefined || lastEdit.data.length !== 28) {
    throw new Unreadable('is encrypted, or from PowerPoint 95 or older');
  }
  // Each save appends the changed slides, and the newest position of a slide counts.
  const offsets = new Map<number, number>();
  for (let edit = lastEdit as Atom | undefined, before = stream.length; edit !== undefined;) {
    const directory = atomAt(edit.data.readUInt32LE(12))?.data ?? Buffer.alloc(0);
    for (let at = 0; at < directory.length; at += 4) {
      const first = directory.readUInt32LE(at) & 0xfffff;
      const count = directory.readUInt32LE(at) >>> 20;
      for (let id = first; id < first + count; id++) {
        at += 4;
        if (!offsets.has(id)) offsets.set(id, directory.readUInt32LE(at));
      }
    }
    const previous = edit.data.readUInt32LE(8);
    edit = previous > 0 && previous < before ? atomAt(previous) : undefined;
    before = previous;
  }
  const document = childrenOf(atomAt(offsets.get(lastEdit.data.readUInt32LE(16))));
  const [slides = [], masters = [], notes = []] = [0, 1, 2].map((instance) =>
    splitAt(
      childrenOf(document.find((atom) => atom.type === types.slideList && atom.instance === instance)),
      types.slideReference,
    ).map(([reference, ...texts]) => ({
      id: reference!.data.readUInt32LE(12),
      atoms: childrenOf(atomAt(offsets.get(reference!.data.readUInt32LE(0)))),
      texts: splitAt(texts, types.textHeader),
    })),
  );
  if (streams('Pictures')?.length) reading.pictures.add('pictures');

  function readShapes(atoms: readonly Atom[], texts: readonly Atom[][], skipsPlaceholders = false): Block[] {
    return atoms.flatMap((atom): Block[] => {
      const children = childrenOf(atom);
      if (atom.type === types.object) reading.missed.add('embedded objects');
      if (atom.type === types.footers) {
        return children
          .filter(({ type }) => type === types.string)
          .map(({ data }) => ({ text: data.toString('utf16le') }));
      }
      if (
        skipsPlaceholders &&
        atom.type === types.shape &&
        children.some((child) => find(childrenOf(child), types.placeholder))
      ) {
        return [];
      }
      if (atom.type === types.textBox) {
        const reference = find(children, types.textReference)?.readUInt32LE(0);
        const text = reference === undefined ? children : (texts[reference] ?? []);
        return skipsPlaceholders && find(text, types.textHeader)?.[0] !== 4 ? [] : readText(text);
      }
      const options =
        atom.type === types.group ? find(childrenOf(children[0]), types.groupOptions) : undefined;
      const isTable = options?.some(
        (_, at) =>
          at % 6 === 0 && at < 30 && at + 6 <= options.length && options.readUInt16LE(at) === tableOption,
      );
      return isTable
        ? readTable(children.slice(1), (shape) => readShapes([shape], texts))
        : readShapes(children, texts, skipsPlaceholders);
    });
  }

  const blocks = slides.flatMap(({ atoms, texts }, at) => {
    if ((find(atoms, types.slideShow)?.[10] ?? 0) & 4 && skipHidden(reading, `slide ${at + 1}`)) return [];
    const spoken = notes.find(({ id }) => id === find(atoms, types.slide)?.readUInt32LE(16));
    const shapes = readShapes(atoms, texts).sort(
      (a, b) => Number('level' in b && b.level === 1) - Number('level' in a && a.level === 1),
    );
    const content = [
      { level: 1, isLabel: true, text: '' },
      ...shapes,
      ...labelled('Speaker notes:', readShapes(spoken?.atoms ?? [], spoken?.texts ?? [])),
    ];
    return withPage(content, at + 1);
  });
  const footers = readShapes(
    document.filter(({ type }) => type === types.footers),
    [],
  );
  return {
    blocks: appendMargins(blocks, [
      ...footers,
      ...masters.flatMap(({ atoms }) => readShapes(atoms, [], true)),
    ]),
  };
}

function split(data: Buffer, countMax = Number.POSITIVE_INFINITY): Atom[] {
  const atoms: Atom[] = [];
  for (let at = 0; at + 8 <= data.length && atoms.length < countMax; at += 8 + data.readUInt32LE(at + 4)) {
    const head = data.readUInt16LE(at);
    const type = data.readUInt16LE(at + 2);
    const isContainer = (head & 15) === 15 || type === types.textBox;
    atoms.push({
      type,
      instance: head >> 4,
      isContainer,
      data: data.subarray(at + 8, at + 8 + data.readUInt32LE(at + 4)),
    });
  }
  return atoms;
}

const childrenOf = (atom: Atom | undefined) => (atom?.isContainer ? split(atom.data) : []);
const find = (atoms: readonly Atom[], type: number) => atoms.find((atom) => atom.type === type)?.data;

/** Groups that each begin with an atom of `type`. */
function splitAt(atoms: readonly Atom[], type: number): Atom[][] {
  const groups: Atom[][] = [];
  for (const atom of atoms) atom.type === type ? groups.push([atom]) : groups.at(-1)?.push(atom);
  return groups;
}

function readText(atoms: readonly Atom[]): Block[] {
  const text =
    find(atoms, types.wideText)?.toString('utf16le') ??
    find(atoms, types.narrowText)?.toString('latin1') ??
    '';
  // A lone asterisk stands for the slide number or the date.
  if (text === '*') return [];
  const isTitle = [0, 6].includes(find(atoms, types.textHeader)?.[0] ?? -1);
  const style = find(atoms, types.textStyle) ?? Buffer.alloc(0);
  let at = 0;
  for (let covered = 0; covered <= text.length && at + 10 <= style.length;) {
    const mask = style.readUInt32LE(at + 6);
    covered = covered + style.readUInt32LE(at);
    at = at + 10;
    // The list of tab stops begins with its length.
    for (const [bits, bytes] of paragraphFields) if (mask & bits) at += bytes || 2 + 4 * (style[at] ?? 0);
  }
  const flow = new Flow();
  for (let from = 0; from < text.length;) {
    const hasStyle = at + 8 <= style.length;
    const count = hasStyle ? style.readUInt32LE(at) : text.length;
    const mask = hasStyle ? style.readUInt32LE(at + 4) : 0;
    at += 8 + characterFields.reduce((sum, [bits, bytes]) => sum + (mask & bits ? bytes : 0), 0);
    const rise = mask & 0x80000 && at <= style.length ? style.readInt16LE(at - 2) : 0;
    flow.write(text.slice(from, from + count).replaceAll(/[\r\v]/g, '\n'), {
      script: scriptOfRise(rise),
    });
    from += count;
  }
  flow.level = isTitle ? 1 : undefined;
  flow.endParagraph();
  return flow.blocks;
}

/** A table is a group of rectangles and lines. */
function readTable(shapes: readonly Atom[], read: (shape: Atom) => Block[]): Block[] {
  const cells = shapes.flatMap((shape) => {
    const anchor = find(childrenOf(shape), types.anchor);
    const [left = 0, top = 0, right = 0, bottom = 0] = [0, 4, 8, 12].map((at) => anchor?.readInt32LE(at));
    const blocks = read(shape);
    return blocks.length > 0 || (right > left && bottom > top) ? [{ left, top, right, bottom, blocks }] : [];
  });
  const [lefts, tops] = (['left', 'top'] as const).map((side) =>
    [...new Set(cells.map((cell) => cell[side]))].sort((a, b) => a - b),
  );
  const rows = Map.groupBy(
    cells.sort((a, b) => a.left - b.left),
    ({ top }) => top,
  );
  return buildTable(
    tops!.map((y) =>
      rows.get(y)!.map(({ left, top, right, bottom, blocks }) => ({
        blocks,
        columnSpan: lefts!.filter((x) => x >= left && x < right - 1).length,
        rowSpan: tops!.filter((candidate) => candidate >= top && candidate < bottom - 1).length,
      })),
    ),
  );
}
