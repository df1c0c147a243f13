/** The search index in memory, for the simulator and small spaces. */
import { type EntityFilter, type EntityTable, isSelected } from '../../../../crdt/graph/index.ts';
import type { EmbedderKind, TextIndex, VectorTable } from './text-index.ts';

interface IndexedText {
  readonly id: string;
  /** Each between spaces. */
  readonly words: string;
  readonly vectors: Record<string, { readonly vector: Int8Array; readonly sketch: Uint8Array }>;
}

export class HeapTextIndex implements TextIndex {
  lastNumber = 0;
  readonly #entities: EntityTable;
  readonly #texts = new Map<number, IndexedText>();
  readonly #numbers = new Map<string, number>();

  constructor(entities: EntityTable) {
    this.#entities = entities;
  }

  put(id: string, words: readonly string[]): void {
    this.delete(id);
    this.lastNumber += 1;
    this.#numbers.set(id, this.lastNumber);
    this.#texts.set(this.lastNumber, { id, words: ` ${words.join(' ')} `, vectors: {} });
  }

  delete(id: string): void {
    this.#texts.delete(this.numberOf(id) ?? 0);
    this.#numbers.delete(id);
  }

  idOf(number: number): string | undefined {
    return this.#texts.get(number)?.id;
  }

  numberOf(id: string): number | undefined {
    return this.#numbers.get(id);
  }

  find(words: readonly string[], limit: number): number[] {
    const spaced = words.map((word) => ` ${word} `);
    return [...this.#where((text) => spaced.every((word) => text.words.includes(word)))]
      .reverse()
      .slice(0, limit);
  }

  selectFew(filter: EntityFilter, limit: number): number[] | undefined {
    const numbers = this.keep([...this.#texts.keys()], filter);
    return numbers.length > limit ? undefined : numbers;
  }

  keep(numbers: readonly number[], filter: EntityFilter): number[] {
    return numbers.filter((number) => {
      const id = this.idOf(number);
      return id !== undefined && isSelected(id, this.#entities.get(id)!, filter);
    });
  }

  vectors(embedder: EmbedderKind, space: string): VectorTable {
    const name = `${embedder} ${space}`;
    const texts = this.#texts;
    return {
      pending: (limit) => [...this.#where(({ vectors }) => vectors[name] === undefined).take(limit)],
      get: (number) => texts.get(number)?.vectors[name]?.vector,
      put(number, vector, sketch) {
        texts.get(number)!.vectors[name] = { vector, sketch };
      },
      *sketches() {
        for (const [number, { vectors }] of texts) if (vectors[name]) yield [number, vectors[name].sketch];
      },
    };
  }

  *#where(holds: (text: IndexedText) => boolean): Generator<number> {
    for (const [number, text] of this.#texts) if (holds(text)) yield number;
  }
}
