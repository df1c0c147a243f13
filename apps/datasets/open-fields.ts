/** Reads the values of a row by their names, and remembers which columns nobody has read. */
import { type DataRow, type Dataset, findColumns, refuse, UnreadableCell } from './dataset.ts';

/** A file whose rows all have other fields must not fill the memory with their names. */
const skippedMax = 1_000;

export const isRecord = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

export function openFields({ name: file, columns }: Dataset) {
  const offered = new Set(columns);
  const used = new Set<string>();
  const places = new Map<string, { readonly at: number; readonly path: readonly string[] }>();

  /** Marks a table's column as used. Returns `false` if there is none. */
  function use(name: string, path: readonly string[] = [], fullName = name): boolean {
    if (places.has(fullName)) return true;
    const [at, second] = findColumns(columns ?? [], name);
    if (second !== undefined) refuse(`${file} has several columns "${name}".`);
    if (at === undefined) return false;

    used.add(columns![at]!);
    places.set(fullName, { at, path });
    return true;
  }

  /** A name with dots that no column has is a path. A table must have the column, and other rows may lack the field. */
  function read({ value }: DataRow, name: string): unknown {
    const [first = '', ...path] = name.split('.');
    if (columns === undefined) {
      const isWhole = isRecord(value) && Object.hasOwn(value, name);
      used.add(isWhole ? name : first);
      return lookUp(value, isWhole ? [name] : [first, ...path]);
    }

    if (!use(name) && !use(first, path, name)) {
      refuse(`${file} has no column "${name}".`, `Its columns are: ${columns.join(', ')}.`);
    }
    const place = places.get(name)!;
    const cell = (value as readonly unknown[])[place.at];
    if (place.path.length > 0 && typeof cell === 'string') {
      refuse(`The column "${first}" of ${file} has no fields.`);
    }
    return lookUp(cell, place.path);
  }

  return {
    use: (name: string) => use(name),
    read,
    noteSkipped: (name: string) => void (offered.size < skippedMax && offered.add(name)),
    listUnused: () => [...offered.difference(used)].filter((name) => name !== ''),
  };
}

function lookUp(root: unknown, path: readonly string[]): unknown {
  let value = root;
  for (const step of path) {
    if (typeof value !== 'object' || value === null || !Object.hasOwn(value, step)) return undefined;
    value = Reflect.get(value, step);
  }
  return value;
}

/** Returns the value. @throws AmpError AMP-1502 if it cannot travel as JSON */
export function checkValue(value: unknown, place: string, name?: string): unknown {
  const subject = () => (name === undefined ? place : `${place}, in "${name}",`);
  if (value instanceof UnreadableCell) refuse(`${subject()} ${value.problem}.`);

  const open = [value];
  for (const part of open) {
    if (typeof part === 'number' && !Number.isFinite(part)) {
      refuse(`${subject()} has NaN or an infinite number.`);
    }
    if (typeof part === 'string' && !part.isWellFormed()) refuse(`${subject()} has half a surrogate pair.`);
    if (typeof part !== 'object' || part === null) continue;
    for (const inner of Object.values(part)) open.push(inner);
  }
  return value;
}
