/**
 * Search by words and meaning. The word index and the vectors each nominate claims, and the ranking of shared folders
 * (`discovery/ranking/`) scores them.
 */
import {
  type EarlierView,
  type GraphFilter,
  type GraphView,
  selectIds,
} from '../../../../crdt/graph/index.ts';
import { compareQuantized, sentenceSpace } from '../../../../discovery/embed/index.ts';
import { hasTerm, measureCoverage, type Stemmed, scoreInSpace } from '../../../../discovery/ranking/index.ts';
import { compareText } from '../../../../protocol/bytes.ts';
import { type ClaimTerm, indexWords, orderByWords, stemWords, weighTerms } from './claim-terms.ts';
import { ClaimVectors, type ClaimVectorsComponents } from './claim-vectors.ts';
import { HeapTextIndex } from './heap-text-index.ts';
import type { TextIndex } from './text-index.ts';

/** Claims that are nominated by words and by each kind of vector, beyond the number of results. */
const nominated = { byWords: 50, byVector: 100 };
/** A filter with up to this many matches is evaluated once, and not for each nominee. */
const fewMax = 2_000;
const checkedAtOnce = 256;
/** The weight of the English model beside the built-in embedder, as in a search for agents. */
const sentenceShare = 0.6;

export interface ClaimSearchComponents extends Omit<ClaimVectorsComponents, 'entities' | 'texts'> {
  readonly view: GraphView;
  /** The index on disk. Without it, one is built in memory at the first search, which most jobs never make. */
  readonly texts: TextIndex | undefined;
}

export interface SearchQuery {
  readonly text: string;
  readonly filter: GraphFilter;
  readonly limit: number;
  /** The minimum similarity. */
  readonly min?: number | undefined;
  /** From `prepare`. */
  readonly modelVector?: Int8Array | undefined;
  readonly earlier?: EarlierView | undefined;
}

export interface Hit {
  readonly id: string;
  readonly score: number;
  readonly similarity: number;
}

interface Indexes {
  readonly texts: TextIndex;
  readonly vectors: ClaimVectors;
}

export class ClaimSearch {
  readonly #parts: ClaimSearchComponents;
  readonly #space: string;
  #indexes: Indexes | undefined;

  constructor(parts: ClaimSearchComponents, space: string) {
    this.#parts = parts;
    this.#space = space;
    if (parts.texts !== undefined) this.#open().vectors.wake();
  }

  #open(): Indexes {
    if (this.#indexes !== undefined) return this.#indexes;

    const entities = this.#parts.view.nodes;
    const texts = this.#parts.texts ?? new HeapTextIndex(entities);
    this.#indexes = { texts, vectors: new ClaimVectors({ ...this.#parts, entities, texts }, this.#space) };
    if (this.#parts.texts === undefined) this.update(entities.keys());
    return this.#indexes;
  }

  /** Indexes the words of new, changed and deleted texts at once. Their vectors follow. */
  update(ids: Iterable<string>): void {
    if (this.#indexes === undefined) return;

    const { texts, vectors } = this.#indexes;
    for (const id of ids) {
      const node = this.#parts.view.nodes.get(id);
      if (node === undefined) texts.delete(id);
      else texts.put(id, indexWords(node.body.text));
    }
    if (this.#parts.texts !== undefined) vectors.wake();
  }

  /** @see ClaimVectors.prepare */
  prepare(query: string | undefined, done: (modelVector: Int8Array | undefined) => void): void {
    this.#open().vectors.prepare(query, done);
  }

  /** At most this many claims lack their vector. */
  countPending(usesModel: boolean): number {
    const { texts, vectors } = this.#open();
    const [first] = ((usesModel && vectors.model) || vectors.builtin).table.pending(1);
    return first === undefined ? 0 : Math.min(this.#parts.view.nodes.size, texts.lastNumber - first + 1);
  }

  /** All nominated claims, the best first. There are more than `limit` if more match. */
  search(query: SearchQuery): Hit[] {
    const { text, filter, min = -1, earlier } = query;
    const { view } = this.#parts;
    if (view.nodes.size === 0 && earlier === undefined) return [];

    const { texts, vectors } = this.#open();
    const terms = weighTerms(texts, view.nodes.size, text);
    const builtinVector = vectors.embedBuiltin(text);

    const present = this.#nominate(
      { ...query, filter: earlier?.widen(filter) ?? filter },
      terms,
      builtinVector,
    );
    const ids = earlier?.keep([...present, ...earlier.changed], filter) ?? present;
    if (
      earlier !== undefined &&
      ids.length <= query.limit &&
      present.length >= query.limit + nominated.byWords
    ) {
      earlier.isCut = true;
    }

    const hits = ids.flatMap((id) => {
      const own = (earlier?.view ?? view).nodes.get(id)!.body.text;
      const number = view.nodes.get(id)?.body.text === own ? texts.numberOf(id) : undefined;
      const { similarity, space } = this.#compare(own, number, builtinVector, query.modelVector);
      if (similarity < min) return [];

      const stems = { name: '', headings: '', text: ` ${stemWords(own).join(' ')} ` };
      const score = scoreInSpace(space)(
        measureCoverage(stems, terms),
        similarity * trustMeaning(stems, terms),
      );
      return { id, similarity, score: Math.round(Math.max(0, Math.min(1, score)) * 1_000) / 1_000 };
    });
    return hits.sort((a, b) => b.score - a.score || b.similarity - a.similarity || compareText(a.id, b.id));
  }

  #nominate(
    { filter, limit, modelVector }: SearchQuery,
    terms: readonly ClaimTerm[],
    builtinVector: Int8Array,
  ): string[] {
    const { texts, vectors } = this.#open();
    const isNamed = filter.ids !== undefined || filter.relation !== undefined;
    const few = isNamed
      ? selectIds(this.#parts.view, filter, Number.POSITIVE_INFINITY).map((id) => texts.numberOf(id)!)
      : texts.selectFew(filter, fewMax);
    if (few !== undefined && few.length <= limit + nominated.byWords + nominated.byVector) {
      return few.map((number) => texts.idOf(number)!);
    }

    const allowed = few && new Set(few);
    function takeMatching(order: readonly number[] | Int32Array, count: number): number[] {
      const taken: number[] = [];
      for (let at = 0; at < order.length && taken.length < count; at += checkedAtOnce) {
        const next = [...order.slice(at, at + checkedAtOnce)];
        taken.push(...(allowed ? next.filter((number) => allowed.has(number)) : texts.keep(next, filter)));
      }
      return taken.slice(0, count);
    }

    const orders = modelVector === undefined ? [] : [vectors.model!.order(modelVector)];
    if (modelVector === undefined || this.countPending(true) > 0) {
      orders.push(vectors.builtin.order(builtinVector));
    }

    const numbers = new Set([
      ...takeMatching(orderByWords(texts, terms), limit + nominated.byWords),
      ...orders.flatMap((order) => takeMatching(order, limit + nominated.byVector)),
    ]);
    return [...numbers].map((number) => texts.idOf(number)!);
  }

  /** Until the model has embedded a text, the built-in embedder stands in for it. */
  #compare(
    text: string,
    number: number | undefined,
    builtinVector: Int8Array,
    modelVector: Int8Array | undefined,
  ) {
    const { vectors } = this.#open();
    const stored = number === undefined ? undefined : vectors.builtin.table.get(number);
    const byBuiltin = compareQuantized(builtinVector, stored ?? vectors.embedBuiltin(text));

    const own =
      modelVector === undefined || number === undefined ? undefined : vectors.model?.table.get(number);
    if (own === undefined) return { similarity: byBuiltin, space: undefined };

    const { space } = this.#parts.dense!;
    const share = space === sentenceSpace ? sentenceShare : 1;
    return { similarity: share * compareQuantized(modelVector!, own) + (1 - share) * byBuiltin, space };
  }

  stop(): void {
    this.#indexes?.vectors.stop();
  }
}

/** Embeddings cannot tell two serial numbers apart. So they count less, by the weight of the identifiers that a text lacks. */
function trustMeaning(stems: Stemmed, terms: readonly ClaimTerm[]): number {
  let total = 0;
  let missed = 0;
  for (const term of terms) {
    if (term.numbers.length > 0) total += term.weight;
    if (term.isIdentifier && !hasTerm(stems, term)) missed += term.weight;
  }
  return missed === 0 ? 1 : 1 - missed / total;
}
