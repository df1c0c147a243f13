/** Joins short blocks and splits long ones into passages that an embedding model reads whole. */
import type { Excerpt } from '../../client/index.ts';
import type { Block, Content, Table, TextBlock } from './extracted.ts';

type Passage = Omit<Excerpt, 'file'>;

/** In UTF-8, which tracks tokens across scripts better than characters do: about 256 tokens. */
const passageBytesMax = 1_200;
/** A shorter passage takes in the next block. */
const passageBytesMin = 300;
/** The rows of one passage, without the repeated caption and header. */
const rowGroupBytes = 800;
const headerCharsMax = 1_500;
const captionCharsMax = 250;
const headingCharsMax = 200;
const parentHeadingsMax = 8;
/** A title from metadata must share words with this many passages at the start. */
const titlePassages = 12;
/** Where a long block may be cut, the best first. */
const boundaries = [/[.!?]["'”)]?\s+|[。！？]/g, /\n/g, /\s/g];

/** The passages of a document, each with the document's title and date. */
export function describePassages(content: Content): readonly Passage[] {
  const passages = splitPassages(content.blocks);
  const title = chooseTitle(content, passages);
  const year = content.date?.getUTCFullYear() ?? 0;
  // Programs write the years 1601, 1970 and 1980 for an unknown date.
  const date = year > 1980 && year < 3000 ? content.date?.toISOString().slice(0, 10) : undefined;
  return passages.map((passage) => ({ ...passage, ...(title && { title }), ...(date && { date }) }));
}

/** A passage never crosses a page, and has headings only at its start, so that its citation is exact. */
export function splitPassages(blocks: readonly Block[]): readonly Passage[] {
  const passages: Passage[] = [];
  const headings: { readonly level: number; readonly text: string }[] = [];
  /** The kind of content that may still be added to the last passage. */
  let open: 'anything' | 'text' | 'nothing' = 'nothing';
  /** The end of the text since the last heading or table. */
  let leadIn = '';
  let caption = '';

  function findOpen({ page, isRecognised }: TextBlock): Passage | undefined {
    const last = passages.at(-1);
    const isNear = last !== undefined && last.page === page && last.isRecognised === isRecognised;
    return isNear && open !== 'nothing' && Buffer.byteLength(last.text) < passageBytesMin ? last : undefined;
  }

  function add({ text, page, line, isRecognised }: TextBlock, last: Passage | undefined): void {
    const parentHeadings = headings.slice(-1 - parentHeadingsMax, -1).map((heading) => heading.text);
    const place = { page, line: last?.line ?? line, isRecognised, heading: headings.at(-1)?.text };
    if (last !== undefined) passages.pop();
    passages.push({
      ...Object.fromEntries(Object.entries(place).filter(([, value]) => value !== undefined)),
      ...(parentHeadings.length > 0 && { parentHeadings }),
      text: last === undefined ? text : `${last.text}\n${text}`,
    });
  }

  function addText(block: TextBlock): void {
    const { level, isLabel } = block;
    if (level !== undefined) {
      while ((headings.at(-1)?.level ?? 0) >= level) headings.pop();
      const text = shorten(block.text.replace(/^#+\s+/, ''));
      if (text !== '') headings.push({ level, text });
      if (open === 'text' || isLabel) open = 'nothing';
      leadIn = '';
    }
    for (const part of isLabel ? [] : splitBlock(block)) {
      add(part, findOpen(part));
      open = level === undefined ? 'text' : 'anything';
      if (level === undefined) leadIn = `${leadIn}\n${part.text}`.slice(-2 * captionCharsMax);
    }
  }

  function addTable(table: Table): void {
    if (table.isContinued !== true) caption = findCaption(leadIn);
    const header = clean(table.header.map(({ text }) => text).join('\n'));
    const isRepeatable = header.length <= headerCharsMax && table.rows.length > 0;
    const repeated = isRepeatable ? header : header.slice(0, headerCharsMax).toWellFormed();
    if (!isRepeatable) for (const row of table.header) addText(row);
    for (const [at, group] of groupRows(table.rows).entries()) {
      const last = at === 0 ? findOpen(group) : undefined;
      const text = [last === undefined ? caption : '', repeated, group.text].filter(Boolean).join('\n');
      add({ ...group, text, line: (at === 0 ? table.header[0]?.line : undefined) ?? group.line }, last);
      open = 'text';
    }
    leadIn = '';
  }

  for (const block of blocks) 'rows' in block ? addTable(block) : addText(block);
  return passages;
}

function groupRows(rows: readonly TextBlock[]): readonly TextBlock[] {
  const groups: TextBlock[] = [];
  for (const row of rows.flatMap((whole) => [...splitBlock(whole)])) {
    const last = groups.at(-1);
    const text = `${last?.text}\n${row.text}`;
    if (last === undefined || last.page !== row.page || Buffer.byteLength(text) > rowGroupBytes) {
      groups.push(row);
    } else {
      groups[groups.length - 1] = { ...last, text };
    }
  }
  return groups;
}

/** The last lines or the last sentence before a table, which usually name its subject and its unit. */
function findCaption(leadIn: string): string {
  const tail = leadIn.slice(-captionCharsMax);
  const sentence = [...tail.matchAll(/[.!?。]\s+(?=\p{Lu}.{20})/gu)].at(-1);
  if (sentence !== undefined) return tail.slice(sentence.index + 1).trim();
  if (tail === leadIn) return tail.trim();
  return tail.replace(/\n./.test(tail) ? /^.*\n/ : /^\S*\s/, '').toWellFormed();
}

function chooseTitle({ title, titleCandidates = [] }: Content, passages: readonly Passage[]): string {
  const opening = passages.slice(0, titlePassages);
  const start = opening.map(({ text }) => text.toLowerCase()).join(' ');
  const isConfirmed = (candidate = '') => {
    const words = candidate.toLowerCase().match(/\p{L}{2,}/gu) ?? [];
    const isFileName = /\.[a-z]{3,4}$/i.test(candidate);
    return !isFileName && words.filter((word) => start.includes(word)).length > words.length / 2;
  };
  const first = opening.slice(0, 3).find(({ heading }) => heading !== undefined);
  return shorten(title || titleCandidates.find(isConfirmed) || first?.parentHeadings?.[0] || first?.heading);
}

const shorten = (text = '') =>
  clean(text.slice(0, headingCharsMax)).replaceAll(/\s+/g, ' ').trim().toWellFormed();

const clean = (text: string) =>
  text
    .normalize('NFC')
    .replaceAll(/[\0\u00ad]/g, '')
    .trimEnd();

function* splitBlock(block: TextBlock): Generator<TextBlock> {
  const text = clean(block.text);
  const charsMax = Math.floor((passageBytesMax * text.length) / Buffer.byteLength(text));
  let { line } = block;
  for (let from = 0; from < text.length;) {
    // Parts of equal size leave no scrap at the end.
    const rest = text.length - from;
    const size = Math.ceil(rest / Math.ceil(rest / charsMax));
    const part = rest <= charsMax ? text.slice(from) : cutNear(text.slice(from, from + charsMax), size);
    if (part.trim() !== '') yield { ...block, line, text: part.trimEnd() };
    if (line !== undefined) line += part.split('\n').length - 1;
    from += part.length;
  }
}

function cutNear(window: string, size: number): string {
  for (const boundary of boundaries) {
    const ends = [...window.matchAll(boundary)].map((match) => match.index + match[0].length);
    const [best] = ends
      .filter((end) => end > size / 2)
      .sort((a, b) => Math.abs(a - size) - Math.abs(b - size));
    if (best !== undefined) return window.slice(0, best);
  }
  return window.replace(/[\ud800-\udbff]$/, '');
}
