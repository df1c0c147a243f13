/** Operator queries on any space that is open on this node: all views, and the write history. */
import type { EntryChange } from '../../../crdt/index.ts';
import type { SpaceId } from '../../../protocol/brand.ts';
import { accept, type Checked, refuse } from '../../../protocol/errors.ts';
import type { JsonObject } from '../../../protocol/json.ts';
import type { PeerCore } from '../core/index.ts';
import { listChangesOf } from './memory-history.ts';
import { isMemoryKind, type MemoryAnswer, spaceOfFilter } from './memory-queries.ts';
import { answerQuestion, prepareAnswer, withLag } from './memory-semantic-search.ts';
import type { MemorySpace } from './memory-space.ts';

export interface MemoryInspectorComponents {
  readonly core: PeerCore;
  readonly find: (space: SpaceId) => MemorySpace | undefined;
}

export interface MemoryInspector {
  /** Calls `done` once the embeddings for a semantic `look` are ready, or immediately for other queries. */
  prepare(what: string, filter: JsonObject, text: string | undefined, done: () => void): void;
  /** Queries any open space as the operator. Returns an error value for an unknown or malformed query. */
  look(
    what: string,
    filter: JsonObject,
    text: string | undefined,
    limit: number | undefined,
  ): Checked<MemoryAnswer>;
}

/** Maximum number of changes in one history result. */
const changesMax = 1_000;

export function createMemoryInspector(parts: MemoryInspectorComponents): MemoryInspector {
  const { core, find } = parts;
  /** The vector that `prepare` has computed for the `look` with the same filter. */
  const prepared = new WeakMap<JsonObject, Int8Array | undefined>();

  function historySpace(filter: JsonObject): Checked<string> {
    return typeof filter.space === 'string'
      ? accept(filter.space)
      : refuse('AMP-1005', 'Name the space.', 'filter.space');
  }

  /** Returns the write history, oldest first, optionally filtered by `entity`. */
  function history(space: MemorySpace, { entity }: JsonObject, limit: number): MemoryAnswer {
    const edits = space.history();
    const own = typeof entity === 'string' ? listChangesOf(entity, space.graph.view, edits) : undefined;
    const { changes, total } = own ? { changes: own.slice(-limit), total: own.length } : edits.latest(limit);

    const items = changes.map((change) => describeChange(space, change));
    return { items, explain: { total, ...(total > limit && { isCut: true }) } };
  }

  return {
    prepare(what, filter, text, done) {
      const space = typeof filter.space === 'string' ? find(filter.space as SpaceId) : undefined;
      if (space === undefined || !isMemoryKind(what) || !spaceOfFilter(what, filter).ok) return done();
      prepareAnswer(space, { what, filter, text, limit: 0, nowMs: core.clocks.graphTimeMs() }, (vector) => {
        prepared.set(filter, vector);
        done();
      });
    },
    look(what, filter, text, limit) {
      let read: ReturnType<typeof historySpace | typeof spaceOfFilter> | undefined;
      if (what === 'history') read = historySpace(filter);
      else if (isMemoryKind(what)) read = spaceOfFilter(what, filter);
      if (read === undefined) return refuse('AMP-1005', `There is no view "${what}" of a space.`, 'what');
      if (!read.ok) return read;
      const space = find(read.value as SpaceId);
      if (space === undefined) {
        return refuse('AMP-1401', 'This node has no knowledge graph for that space.', 'filter.space');
      }
      if (!isMemoryKind(what)) return accept(withLag(space, history(space, filter, limit ?? changesMax)));
      const question = { what, filter, text, limit: limit ?? 100, nowMs: core.clocks.graphTimeMs() };
      return accept(answerQuestion(space, { ...question, modelVector: prepared.get(filter) }));
    },
  };
}

function describeChange({ texts }: MemorySpace, change: EntryChange) {
  const { author, key, mark } = change;
  const { value } = texts.open(change);
  const isWithheld = value === undefined && change.value !== undefined;
  return { author, key, value: isWithheld ? { text: '', isUnavailable: true } : value, mark, at: mark.at };
}
