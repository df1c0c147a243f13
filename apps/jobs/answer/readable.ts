/**
 * Renders an agent's content as Markdown. Prose and a `markdown` field are shown as written. For structured data,
 * numbers come first, lists of records become tables, and embedded files are only named.
 */

type Fields = Readonly<Record<string, unknown>>;

/** The maximum number of rows or items shown from one list. The contribution still holds all of them. */
const listedMax = 100;
const columnsMax = 12;
const depthMax = 4;
/** Strings of at least this length are rendered as paragraphs and not as list values. */
const longText = 160;
const encodedBytes = /^(?:data:[^,]{1,99},)?[\w+/=-]{160}/;
/** Fields that hold an agent's prose answer. Other fields are supporting data. */
const proseKeys: readonly string[] = ['answer', 'text', 'summary'];
/** Fields that label a contribution and are not part of its content. */
const naming = new Set(['kind', 'title', 'type']);

export function readableTitle(content: string | Fields): string {
  const { title } = typeof content === 'string' ? {} : (content as { title?: unknown });
  return typeof title === 'string' ? title.trim() : '';
}

export function readableText(content: string | Fields): string {
  const said = typeof content === 'string' ? readJson(content) : content;
  if (typeof said === 'string') return said.trim();
  // If the content has a `markdown` field beside its data, show only that.
  if (isText(said.markdown)) return said.markdown.trim();
  const prose = proseKeys.flatMap((key) => (isText(said[key]) ? [said[key].trim()] : []));
  const rest = Object.entries(said).filter(([key]) => !proseKeys.includes(key));
  return [...prose, ...describe(Object.fromEntries(rest), 0)].join('\n\n');
}

/** Parses a text as JSON if it is an object, possibly fenced. Otherwise it returns the text. */
function readJson(text: string): string | Fields {
  const body = /^\s*(?:```(?:json)?\s*)?(\{[\s\S]*\})\s*(?:```)?\s*$/.exec(text)?.[1];
  if (body === undefined) return text;
  try {
    return JSON.parse(body) as Fields;
  } catch (error) {
    if (error instanceof SyntaxError) return text;
    throw error;
  }
}

/** Renders an object's fields in this order: numbers, short values, texts, tables and lists, nested objects. */
function describe(fields: Fields, depth: number): readonly string[] {
  const named = Object.entries(fields).filter(
    ([key, value]) => isSaid(value) && (depth > 0 || !naming.has(key)),
  );
  const figures = named.filter(([, value]) => typeof value === 'number');
  const values = named.filter(([, value]) => typeof value === 'boolean' || isShort(value));
  const texts = named.flatMap(([key, value]) =>
    isText(value) && !isShort(value) ? [[key, value] as const] : [],
  );
  const nested = named.filter(([, value]) => typeof value === 'object');
  const listed = [...figures, ...values].map(([key, value]) => `- ${labelOf(key)}: ${cellOf(value)}`);
  return [
    ...(listed.length === 0 ? [] : [listed.join('\n')]),
    ...texts.map(([key, value]) => describeText(key, value, texts.length === 1)),
    ...nested.flatMap(([key, value]) => describeNested(key, value as object, depth)),
  ];
}

function describeText(key: string, text: string, isOnly: boolean): string {
  const isFile = /\.\w{1,8}$/.test(key) || encodedBytes.test(text);
  if (isFile) return `- ${labelOf(key)}: ${text.length} characters`;
  return isOnly ? text.trim() : `**${labelOf(key)}**\n\n${text.trim()}`;
}

function describeNested(key: string, value: object, depth: number): readonly string[] {
  let body: readonly string[] = ['…'];
  if (Array.isArray(value)) body = describeList(value, depth);
  else if (depth < depthMax) body = describe(value as Fields, depth + 1);

  return body.length === 0 ? [] : [`**${labelOf(key)}**`, ...body];
}

function describeList(list: readonly unknown[], depth: number): readonly string[] {
  if (list.length === 0) return ['(none)'];
  const shown = list.slice(0, listedMax);
  const rest = list.length > shown.length ? [`… and ${list.length - shown.length} more`] : [];
  const records = shown.filter(
    (item): item is Fields => typeof item === 'object' && item !== null && !Array.isArray(item),
  );
  const isFlat = records.every((record) =>
    Object.values(record).every((value) => typeof value !== 'object' || value === null),
  );
  if (records.length === shown.length && isFlat) return [tableOf(records), ...rest];
  if (records.length > 0 && depth < depthMax) {
    return [...records.flatMap((record) => describe(record, depth + 1)), ...rest];
  }
  return [shown.map((item) => `- ${cellOf(item)}`).join('\n'), ...rest];
}

function tableOf(records: readonly Fields[]): string {
  const columns = [...new Set(records.flatMap((record) => Object.keys(record)))].slice(0, columnsMax);
  const line = (cells: readonly string[]) => `| ${cells.join(' | ')} |`;
  const isNumeric = (column: string) =>
    records.every((record) => record[column] == null || typeof record[column] === 'number');
  return [
    line(columns.map(labelOf)),
    line(columns.map((column) => (isNumeric(column) ? '---:' : '---'))),
    ...records.map((record) => line(columns.map((column) => cellOf(record[column])))),
  ].join('\n');
}

/** `medianPrice` and `median_price` read "median price". */
function labelOf(key: string): string {
  if (/\.\w{1,8}$/.test(key)) return `\`${key.replaceAll(/[`\s]+/g, ' ')}\``;
  return escapeMarkdown(
    key
      .replaceAll('_', ' ')
      .replaceAll(/\p{Ll}\p{Lu}(?=\p{Ll})/gu, ([low, up]) => `${low} ${up!.toLowerCase()}`)
      .trim(),
  );
}

function cellOf(value: unknown): string {
  if (value === undefined || value === null) return '';
  if (typeof value === 'number') return figure(value);
  if (typeof value === 'object') return Object.values(value).map(cellOf).join(', ');
  return escapeMarkdown(String(value));
}

/** Formats a number with six significant digits, to hide floating-point noise. Integers are not rounded. */
function figure(value: number): string {
  if (Number.isInteger(value)) return String(value);
  if (Math.abs(value) >= 100_000) return String(Math.round(value * 100) / 100);
  return String(Number(value.toPrecision(6)));
}

/** One line of plain text inside Markdown. */
function escapeMarkdown(text: string): string {
  return text.replaceAll(/\s+/g, ' ').replaceAll(/[\\`*_|<>[\]]/g, '\\$&');
}

function isText(value: unknown): value is string {
  return typeof value === 'string' && value.trim() !== '';
}

function isShort(value: unknown): boolean {
  return typeof value === 'string' && value.length < longText && !value.includes('\n');
}

function isSaid(value: unknown): boolean {
  return value !== null && value !== undefined && value !== '';
}
