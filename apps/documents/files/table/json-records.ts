/** Records out of JSON, however they are laid out: objects, lists, columns, or one value per line. */

import { jsonrepair } from 'jsonrepair';

export interface JsonRecords {
  readonly records: string[][];
  readonly notes: readonly string[];
  readonly kind: 'json';
  /** The first record is the header; else it may be. */
  readonly isNamed: boolean;
}

/** Nested values are flattened to columns such as `a.b`, up to this depth. Deeper ones stay JSON text. */
const depthMax = 4;
/** The maximum depth at which to look for the list of records, as in `answer.result.records`. */
const searchDepthMax = 5;
const columnsMax = 1000;

/** Header and rows as text cells, the reason why broken JSON cannot be read, or `null` when the text is no JSON. */
export function readJsonRecords(file: string): JsonRecords | { readonly refused: string } | null {
  // Comments above, and the fence that a chat puts around code.
  const text = file.replace(/^(?:\s*(?:\/\/|#|```).*\r?\n)+/, '').replace(/\n```\s*$/, '');
  // The text must begin like a JSON object or array: `{"`, `{}`, or `[` followed by a value or `]`.
  if (!/^\s*(?:\{\s*["}]|\[\s*(?:["{[\]\d-]|true|false|null))/.test(text)) return null;
  const whole = parse(text);
  if (!('problem' in whole)) return recordsOf(whole.value);
  // Objects over several lines, one after the other.
  const listed = parse(`[${text.replace(/\}\s*\n\s*\{/g, '},{')}]`);
  if (!('problem' in listed)) return recordsOf(listed.value);
  const lines = text.split(/\r\n|\n|\r/).filter((line) => line.trim() !== '');
  const values: unknown[] = [];
  for (const [index, line] of lines.entries()) {
    const parsed = parse(line);
    // A first line that is no value alone: the text was meant as one.
    if ('problem' in parsed) {
      return index < 1
        ? brokenOr(text, whole.problem)
        : brokenOr(text, `line ${index + 1}: ${parsed.problem}`);
    }
    values.push(parsed.value);
  }
  return recordsOf(values);
}

/** Repairs stray commas and wrong quotes, but not a truncated file. Text like `[North],5` only looks like JSON. */
function brokenOr(text: string, problem: string): JsonRecords | { refused: string } | null {
  // The text begins and ends with matching brackets, which a comma may follow.
  const isWhole = /^\s*\[[\s\S]*\]\s*,?\s*$|^\s*\{[\s\S]*\}\s*,?\s*$/.test(text);
  const repaired = isWhole ? repair(text) : null;
  if (repaired !== null) {
    return {
      ...repaired,
      notes: [...repaired.notes, `The JSON was broken and has been repaired: ${problem}.`],
    };
  }
  // The text begins like records: with `{"`, `[{`, `[[`, or a `[` alone on its line.
  return /^\s*(?:\{\s*"|\[\s*[[{]|\[\s*$)/.test(text.slice(0, 200)) || /^\s*\[\s*\n/.test(text)
    ? { refused: `is broken JSON: ${problem}` }
    : null;
}

function repair(text: string): JsonRecords | null {
  try {
    const parsed = parse(jsonrepair(text));
    return 'problem' in parsed ? null : recordsOf(parsed.value);
  } catch {
    return null;
  }
}

function parse(text: string): { readonly value: unknown } | { readonly problem: string } {
  // Python writes what JSON has not; a reviver sees the digits of numbers that no double holds.
  const plain = /\b(?:NaN|Infinity)\b/.test(text)
    ? text.replace(/"(?:[^"\\]|\\.)*"|-?\b(?:NaN|Infinity)\b/g, (part) =>
        part.startsWith('"') ? part : 'null',
      )
    : text;
  try {
    return { value: /\d{16}/.test(plain) ? JSON.parse(plain, keepDigits) : JSON.parse(plain) };
  } catch (cause) {
    if (cause instanceof SyntaxError) return { problem: cause.message.replace(/\s+/g, ' ') };
    throw cause;
  }
}

/** @see TC39, JSON.parse source text access */
function keepDigits(_: string, value: unknown, context?: { readonly source?: string }): unknown {
  return typeof value === 'number' && !Number.isSafeInteger(value) && /^-?\d+$/.test(context?.source ?? '')
    ? context!.source
    : value;
}

function recordsOf(value: unknown): JsonRecords | null {
  const found = findTable(value);
  if (found === null) return null;
  const { items, names: told } = found;
  if (items.every((item) => Array.isArray(item))) return fromLists(items, told);
  const flat = items.map((item) => flatten(isObject(item) ? item : { value: item }));
  const names = [...new Set(flat.flatMap((row) => [...row.keys()]))].slice(0, columnsMax);
  return {
    records: [names, ...flat.map((row) => names.map((name) => row.get(name) ?? ''))],
    notes: [],
    kind: 'json',
    isNamed: true,
  };
}

/** Converts rows that are arrays. The column names are given separately or are the first row. */
function fromLists(lists: readonly (readonly unknown[])[], told: readonly string[] | null): JsonRecords {
  const rows = lists.map((list) => list.slice(0, columnsMax).map(textOf));
  return {
    records: told === null ? rows : [[...told], ...rows],
    notes: [],
    kind: 'json',
    isNamed: told !== null,
  };
}

interface Found {
  readonly items: readonly unknown[];
  readonly names: readonly string[] | null;
}

/** The longest list of rows anywhere, or an object that holds a table by columns or by keys. */
function findTable(value: unknown): Found | null {
  const lists: (readonly unknown[])[] = [];
  const visit = (node: unknown, depth: number): void => {
    if (Array.isArray(node)) {
      lists.push(node);
      // Some services answer with a list of two: how many pages there are, and the rows.
      if (node.length < 5 && !node.every(Array.isArray)) {
        for (const child of node) if (Array.isArray(child)) visit(child, depth + 1);
      }
    } else if (isObject(node) && depth < searchDepthMax) {
      const columns = fromColumns(node);
      if (columns !== null) lists.push(columns);
      else for (const child of Object.values(node)) visit(child, depth + 1);
    }
  };
  visit(value, 0);
  const longest = lists
    .filter((list) => list.length > 0 && (list.every(isObject) || list.every(Array.isArray)))
    .reduce((best, list) => (list.length > best.length ? list : best), []);
  if (longest.length > 0) {
    return { items: longest, names: longest.every(Array.isArray) ? namesAmong(lists, longest) : null };
  }
  if (Array.isArray(value)) return value.length === 0 ? null : { items: value, names: null };
  return isObject(value) ? { items: [value], names: null } : null;
}

/** Finds the list of column names in a layout such as `{ "columns": ["place", …], "data": [["North", …], …] }`. */
function namesAmong(
  lists: readonly (readonly unknown[])[],
  rows: readonly (readonly unknown[])[],
): readonly string[] | null {
  const width = rows.reduce((most, row) => Math.max(most, row.length), 0);
  for (const list of lists) {
    if (list === rows || list.length !== width) continue;
    const names = list.map((record) =>
      isObject(record) ? (Object.values(record).find((each) => typeof each === 'string') ?? '') : record,
    );
    if (names.every((name) => typeof name === 'string')) return names.map(String);
  }
  return null;
}

/** `{ "place": { "0": "Harbour", … }, "trees": { … } }` and `{ "place": ["Harbour", …], … }`: one entry per column. */
function fromColumns(node: object): readonly object[] | null {
  const columns = Object.entries(node);
  if (columns.length < 1 || columns.some(([, column]) => typeof column !== 'object' || column === null)) {
    return null;
  }
  const keys = columns.map(([, column]) => Object.keys(column));
  const isPlain = columns.every(([, column]) =>
    Object.values(column).every((cell) => !isObject(cell) && !Array.isArray(cell)),
  );
  const [first] = keys;
  if (!isPlain || first!.length === 0 || keys.some((each) => each.join('\n') !== first!.join('\n'))) {
    return null;
  }
  const isByColumn =
    columns.every(([, column]) => Array.isArray(column)) || first!.every((key) => /^\d+$/.test(key));
  if (isByColumn) {
    return columns.length < 2 && first!.length < 2
      ? null
      : first!.map((key) =>
          Object.fromEntries(columns.map(([name, column]) => [name, Reflect.get(column, key)])),
        );
  }
  // Rows by their key: `{ "Harbour": { "trees": 5 }, … }`.
  return columns.length < 2 ? null : columns.map(([key, row]) => ({ key, ...row }));
}

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function textOf(value: unknown): string {
  if (value === null || value === undefined) return '';
  return typeof value === 'object' ? JSON.stringify(value) : String(value);
}

function flatten(
  item: object,
  prefix = '',
  depth = 0,
  into = new Map<string, string>(),
): Map<string, string> {
  for (const [key, value] of Object.entries(item)) {
    const name = prefix === '' ? key : `${prefix}.${key}`;
    if (isObject(value) && depth < depthMax) flatten(value, name, depth + 1, into);
    else into.set(name, textOf(value));
  }
  return into;
}
