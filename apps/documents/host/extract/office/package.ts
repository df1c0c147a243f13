/** The zip container of Office, OpenDocument and EPUB files. */
import { posix } from 'node:path';
import { decodeText } from '../../../../../protocol/text/index.ts';
import type { Content } from '../extracted.ts';
import { type Element, findAll, parseMarkup, textOf } from '../markup.ts';
import { readMetadataDate } from '../metadata-date.ts';

export interface Relation {
  /** The last part of the type's URI, such as `header`. */
  readonly type: string;
  readonly path: string;
}

/** A missing part reads as empty. */
export class Package {
  readonly #parts: ReadonlyMap<string, () => Buffer>;

  constructor(parts: ReadonlyMap<string, () => Buffer>) {
    this.#parts = parts;
  }

  get names(): string[] {
    return [...this.#parts.keys()];
  }

  has(name: string): boolean {
    return this.#parts.has(name);
  }

  bytes(name: string): Buffer {
    return this.#parts.get(name)?.() ?? Buffer.alloc(0);
  }

  text(name: string): string {
    return decodeText(this.bytes(name))?.text ?? '';
  }

  xml(name: string): Element {
    return parseMarkup(this.text(name));
  }

  /** The parts that an Office part refers to, by id. */
  relations(name: string): ReadonlyMap<string | undefined, Relation> {
    const folder = posix.dirname(name);
    const listed = findAll(this.xml(`${folder}/_rels/${posix.basename(name)}.rels`), 'Relationship');
    return new Map(
      listed.map(({ attributes: { Id, Type = '', Target = '' } }) => [
        Id,
        { type: posix.basename(Type), path: posix.resolve('/', folder, Target).slice(1) },
      ]),
    );
  }

  /** The title, and the day on which the document was last saved. */
  metadata(): Pick<Content, 'titleCandidates' | 'date'> {
    const root = this.xml(this.has('meta.xml') ? 'meta.xml' : 'docProps/core.xml');
    const field = (name: string) => textOf(findAll(root, name)[0]);
    const times = ['dcterms:modified', 'dc:date', 'dcterms:created', 'meta:creation-date'].map(field);
    return { titleCandidates: [field('dc:title')], date: readMetadataDate(...times) };
  }
}

/** An attribute of the XML Schema type boolean. */
export const isTrue = (value: string | undefined) => /^(1|true|on)$/.test(value ?? '');
