/**
 * Interns the short strings (field names, types, predicates) and object shapes of one replica's decoded values. Claims
 * have few shapes, and an object cloned from a template takes a quarter less memory than one built field by field
 * (measured: 72 instead of 96 bytes for six fields). Pooling never changes a value.
 */
import type { EntryJson } from './entry-json.ts';

/** Maximum length of an interned string, in bytes. Longer ones rarely repeat. */
export const sharedTextBytesMax = 16;
/** Size of the direct-mapped string cache. A colliding string replaces the previous one. */
const textPlaces = 1_024;
/** Maximum number of cached shapes. Objects of other shapes are built field by field. */
const shapesMax = 256;

interface TextMaker {
  makeText(from: number, length: number): string;
}

type Fields = Record<string, EntryJson>;

/** A node in the trie of object shapes, which represents an ordered list of keys. */
export interface ValueShape {
  readonly key: string | undefined;
  readonly before: ValueShape | undefined;
  /** The shapes with one more key. `last` caches the most recently used of them. */
  readonly next: Map<string, ValueShape>;
  last: ValueShape | undefined;
  /** All keys and a template object to clone. Created on first use. */
  layout: { readonly keys: readonly string[]; readonly template: Fields } | undefined;
}

export class ValuePool {
  private readonly texts: (string | undefined)[] = new Array(textPlaces).fill(undefined);
  private shapeCount = 0;
  readonly emptyShape: ValueShape = makeShape(undefined, undefined);

  /**
   * Returns the interned ASCII string at `from`, of at most {@link sharedTextBytesMax} bytes, creating it on a miss.
   */
  text(bytes: Uint8Array, from: number, length: number, mix: number, reader: TextMaker): string {
    const place = mix & (textPlaces - 1);
    const known = this.texts[place];
    if (known !== undefined && known.length === length && isText(known, bytes, from)) return known;
    const text = reader.makeText(from, length);
    this.texts[place] = text;
    return text;
  }

  /** The shape that has the keys of `shape` followed by `key`, if that shape is known. */
  find(shape: ValueShape, key: string): ValueShape | undefined {
    if (shape.last?.key === key) return shape.last;
    const next = shape.next.get(key);
    if (next !== undefined) shape.last = next;
    return next;
  }

  /** A new shape; `key` is none of those before. `undefined` when there are too many already. */
  add(shape: ValueShape, key: string): ValueShape | undefined {
    if (this.shapeCount >= shapesMax) return undefined;
    this.shapeCount += 1;
    const next = makeShape(key, shape);
    shape.next.set(key, next);
    return next;
  }

  /** An object of this shape with these values, in the order of its keys. */
  fill(shape: ValueShape, values: readonly EntryJson[]): Fields {
    shape.layout ??= makeLayout(shapeKeysOf(shape));
    const { keys, template } = shape.layout;
    const object = { ...template };
    for (let i = 0; i < keys.length; i++) object[keys[i]!] = values[i]!;
    return object;
  }
}

/** Builds a template. Assigning a number and a string to each field makes V8 use a generic field representation. */
function makeLayout(keys: readonly string[]): NonNullable<ValueShape['layout']> {
  const template = JSON.parse(`{${keys.map((key) => `${JSON.stringify(key)}:null`)}}`) as Fields;
  for (const key of keys) {
    for (const value of [0, '', null]) template[key] = value;
  }
  return { keys, template };
}

function makeShape(key: string | undefined, before: ValueShape | undefined): ValueShape {
  return { key, before, next: new Map(), last: undefined, layout: undefined };
}

/** The keys of a shape, in order. */
export function shapeKeysOf(shape: ValueShape): string[] {
  const keys: string[] = [];
  for (let at: ValueShape | undefined = shape; at?.key !== undefined; at = at.before) keys.unshift(at.key);
  return keys;
}

function isText(text: string, bytes: Uint8Array, from: number): boolean {
  for (let i = 0; i < text.length; i++) if (text.charCodeAt(i) !== bytes[from + i]) return false;
  return true;
}
