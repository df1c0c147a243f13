/** Rich Text Format. @see Microsoft, RTF Specification 1.9.1 */
import iconv from 'iconv-lite';
import { type Block, type Content, type Reading, skipHidden } from '../extracted.ts';
import { appendMargins, Flow, type Format, labelled } from '../flow.ts';
import { writeCheckbox, writeSymbols } from '../notation.ts';
import { readHtml } from '../read-html.ts';
import { RowCollector } from './row-collector.ts';

/** A group in braces inherits this state, and its end restores it. */
interface State {
  /** Where text goes: into a flow, into the name of a font or style, or nowhere. */
  target: Story | 'font' | 'style' | 'nowhere';
  script?: Format['script'];
  isStruck?: boolean;
  isHidden?: boolean;
  isDeleted?: boolean;
  /** Inside Outlook's RTF copy of an HTML mail, text that the HTML does not have. */
  isRtfOnly?: boolean;
  font: number;
  style: number;
  /** The number of fallback characters after a Unicode character. */
  fallbackCount: number;
  level?: number | undefined;
  isInTable?: boolean;
  onEnd?: (() => void) | undefined;
}

/** The body, a page header, a note or a text box. */
interface Story {
  readonly flow: Flow;
  readonly table: RowCollector;
}

/**
 * One token of RTF: a control word with its number (`\fs24`), a byte (`\'e9`), a control symbol (`\~`), a
 * brace, or plain text. Line breaks match without a group.
 */
const token =
  /\\([a-zA-Z]{1,32})(-?\d{1,10})? ?|\\'([\da-fA-F]{2})|\\([^a-zA-Z])|([{}])|([^\\{}\r\n]+)|[\r\n]+|\\/y;
const signs = new Map(
  Object.entries({
    tab: '\t',
    line: '\n',
    emdash: '—',
    endash: '–',
    bullet: '•',
    lquote: '‘',
    rquote: '’',
    ldblquote: '“',
    rdblquote: '”',
    emspace: ' ',
    enspace: ' ',
    nestcell: ' | ',
    nestrow: '\n',
    '~': ' ',
    _: '-',
    '\\': '\\',
    '{': '{',
    '}': '}',
  }),
);
const ignored =
  /^(colortbl|info|pict|fldinst|listtable|listoverridetable|revtbl|nonshppict|shprslt|nonesttables|pntxt[ab]|xe|tc|sp|a?ftn(sepc?|cn))$/;
/** Groups that are marked as optional, but have visible content. */
const optional = /^(shpinst|shppict|annotation|footnote|nesttableprops|htmltag|ud|do|moMath)$/;
const storyLabels: Readonly<Record<string, string>> = {
  header: 'Page header:',
  footer: 'Page footer:',
  annotation: 'Comment:',
};
/** Windows code pages by `\fcharset`. */
const codePages: Readonly<Record<number, number>> = {
  77: 10000,
  128: 932,
  129: 949,
  134: 936,
  136: 950,
  161: 1253,
  162: 1254,
  163: 1258,
  177: 1255,
  178: 1256,
  186: 1257,
  204: 1251,
  222: 874,
  238: 1250,
};

export function readRtf(bytes: Buffer, reading: Reading): Content {
  const source = bytes.toString('latin1');
  const isHtml = source.slice(0, 200).includes('\\fromhtml');
  const openStory = (flow = new Flow()) => ({ flow, table: new RowCollector(flow) });
  const body = openStory();
  const margins: Block[] = [];
  const fonts = new Map<number, { name: string; codePage?: number | undefined }>();
  const styleNames = new Map<number, string>();
  const stack: State[] = [];
  let state: State = { target: body, font: 0, style: 0, fallbackCount: 1 };
  let codePage = 1252;
  let fallbackLeft = 0;
  let noteCount = 0;
  let pending = '';
  let html = '';
  let isOptional = false;
  let row = { edges: [0], merges: [] as boolean[] };

  function write(text: string): void {
    const { target, font, style, script, isStruck } = state;
    if (target === 'font') {
      fonts.set(font, { ...fonts.get(font), name: (fonts.get(font)?.name ?? '') + text.replace(';', '') });
    } else if (target === 'style') {
      styleNames.set(style, (styleNames.get(style) ?? '') + text);
    } else if (target === 'nowhere' || state.isDeleted) {
      return;
    } else if (isHtml) {
      html += state.isRtfOnly ? '' : text;
    } else if (!state.isHidden || !skipHidden(reading, 'text')) {
      target.flow.write(writeSymbols(text, fonts.get(font)?.name.trim()), { script, isStruck });
    }
  }

  /** Bytes are collected first, because a character may consist of two. */
  function decodePending(): void {
    if (pending === '') return;
    const font = fonts.get(state.font);
    const name = `cp${font?.codePage ?? codePage}`;
    const isLatin = /^(symbol|w(ing|eb)dings)/i.test(font?.name.trim() ?? '') || !iconv.encodingExists(name);
    write(isLatin ? pending : iconv.decode(Buffer.from(pending, 'latin1'), name));
    pending = '';
  }

  function endParagraph(isCellEnd: boolean): void {
    if (isHtml) write('\n');
    if (typeof state.target === 'string') return;
    const named = /^\s*heading (\d)/i.exec(styleNames.get(state.style) ?? '')?.[1];
    state.target.table.endParagraph(
      named === undefined ? state.level : Number(named),
      state.isInTable === true,
      isCellEnd,
    );
  }

  function beginStory(label: string): void {
    const story = openStory();
    const onEnd = () => {
      story.table.endParagraph(undefined, false, false);
      margins.push(...labelled(label, story.flow.blocks));
    };
    Object.assign(state, { target: story, isInTable: false, script: undefined, onEnd });
  }

  function control(word: string, value: number | undefined): void {
    const isOn = value !== 0;
    const story = /^(header|footer)[lrf]?$|^(annotation)$/.exec(word)?.slice(1).join('');
    if (word === 'pict' && state.target !== 'nowhere') reading.pictures.add('pictures');
    if (word === 'objdata') reading.missed.add('embedded objects');
    if (word === 'ffres' && /\\fftype1\b/.test(source.slice(token.lastIndex - 80, token.lastIndex))) {
      body.flow.write(writeCheckbox(value === 1));
    }
    if (word === 'fftype' && value === 2) reading.missed.add('drop-down fields');
    if (word === 'mmath') reading.missed.add('formulas');
    if (ignored.test(word) || (isOptional && !optional.test(word))) state.target = 'nowhere';
    if (state.target === 'nowhere') return;
    if (signs.has(word)) {
      write(signs.get(word)!);
    } else if (word === 'u' && value !== undefined) {
      write(String.fromCharCode(value));
      fallbackLeft = state.fallbackCount;
    } else if (story !== undefined) {
      beginStory(storyLabels[story]!);
    } else if (word === 'footnote') {
      beginStory('Note:');
    } else if (word === 'shptxt' || word === 'dptxbxtext') {
      beginStory('Text box:');
    } else if (word === 'chftn') {
      write(`[${state.target === body ? ++noteCount : noteCount}]`);
    } else if (/^(par|sect|page|cell|\r|\n)$/.test(word)) {
      endParagraph(word === 'cell');
    } else if (word === 'row' && typeof state.target !== 'string') {
      state.target.table.endRow(row.edges, row.merges);
    } else if (word === 'trowd') {
      row = { edges: [0], merges: [] };
    } else if (word === 'trleft') {
      row.edges[0] = value ?? 0;
    } else if (word === 'cellx') {
      row.edges.push(value ?? 0);
    } else if (word === 'clvmrg') {
      row.merges[row.edges.length - 1] = true;
    } else if (word === 'fonttbl' || word === 'stylesheet') {
      state.target = word === 'fonttbl' ? 'font' : 'style';
    } else if (word === 'fcharset') {
      fonts.set(state.font, { name: '', codePage: codePages[value ?? 0] });
    } else if (word === 'ansicpg') {
      codePage = value ?? codePage;
    } else {
      Object.assign(state, changeOf(word, value ?? 0, isOn));
    }
  }

  token.lastIndex = 0;
  for (let match = token.exec(source); match !== null; match = token.exec(source)) {
    const [, word, digits, hex, symbol, brace, text] = match;
    const characters = hex === undefined ? text : String.fromCharCode(Number.parseInt(hex, 16));
    if (characters !== undefined) {
      if (state.target !== 'nowhere') pending += characters.slice(fallbackLeft);
      fallbackLeft = Math.max(0, fallbackLeft - characters.length);
    }
    if ((word ?? symbol ?? brace) === undefined) continue;
    // The second byte of a character may be a backslash or a brace.
    if (symbol !== undefined && '\\{}'.includes(symbol) && state.target !== 'nowhere') {
      pending += symbol;
      continue;
    }
    decodePending();
    fallbackLeft = 0;
    if (brace === '{') {
      stack.push(state);
      state = { ...state, onEnd: undefined };
    } else if (brace === '}') {
      state.onEnd?.();
      state = stack.pop() ?? state;
      if (stack.length === 0) break;
    } else if (word === 'bin') token.lastIndex += Math.max(0, Number(digits ?? 0));
    else if (symbol !== '*') control((word ?? symbol)!, digits === undefined ? undefined : Number(digits));
    isOptional = symbol === '*';
  }
  decodePending();
  if (stack.length > 0) reading.missed.add('the end of the file, which is missing');
  if (isHtml) return readHtml(html, reading);
  body.table.endParagraph(undefined, false, false);
  const findTime = (word: string) =>
    new RegExp(String.raw`\\${word}\\yr([1-9]\d+)\\mo(\d+)\\dy(\d+)`).exec(source);
  const [, year, month, day] = (findTime('revtim') ?? findTime('creatim'))?.map(Number) ?? [];
  return {
    blocks: appendMargins(body.flow.blocks, margins),
    date: new Date(Date.UTC(year!, month! - 1, day)),
  };
}

/** The change of state that a formatting word causes. */
function changeOf(word: string, value: number, isOn: boolean): Partial<State> {
  switch (word) {
    case 'plain':
      return { script: undefined, isStruck: false, isHidden: false, isDeleted: false, font: 0 };
    case 'pard':
      return { level: undefined, isInTable: false, style: 0 };
    case 'super':
    case 'up':
      return { script: isOn ? 'super' : undefined };
    case 'sub':
      return { script: isOn ? 'sub' : undefined };
    case 'nosupersub':
      return { script: undefined };
    case 'strike':
    case 'striked':
      return { isStruck: isOn };
    case 'v':
      return { isHidden: isOn };
    case 'deleted':
      return { isDeleted: isOn };
    case 'htmlrtf':
      return { isRtfOnly: isOn };
    case 'intbl':
      return { isInTable: true };
    case 'outlinelevel':
      return { level: value < 9 ? value + 1 : undefined };
    case 'f':
      return { font: value };
    case 's':
      return { style: value };
    case 'uc':
      return { fallbackCount: value };
    default:
      return {};
  }
}
