/** Queries that a local copy of a space answers without a node. */
import {
  EntityVectorIndex,
  findPath,
  type GraphAnswer,
  type GraphView,
  isEntityKnown,
  listOpen,
  queryGraph,
  type TraceView,
} from '../../crdt/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { type Known, type Listed, type MemoryQuery, type SensedMark, toListed } from './memory-types.ts';

/** Synchronous versions of the `Memory` queries. Unsent local writes have `provenance.seq` -1. */
export interface CopyAnswers {
  query(query?: MemoryQuery): Listed<Known>;
  conflicts(status?: 'open' | 'resolved'): readonly object[];
  open(): readonly Known[];
  /** Finds solved problems that are semantically similar to this one. */
  isKnown(problem: string, min?: number): readonly Known[];
  /** The relations that lead from one entity to another; none when nothing does. */
  path(from: string, to: string): Listed<object>;
  sense(location: string, isPrefix?: boolean): readonly SensedMark[];
}

export interface AnswerComponents {
  readonly graph: GraphView;
  readonly traces: TraceView;
  readonly embed: ((text: string) => Float32Array) | undefined;
}

export function answerFrom({ graph, traces, embed }: AnswerComponents): CopyAnswers {
  let index: EntityVectorIndex | undefined;
  /** The text from which each entity's vector was computed. */
  const embedded = new Map<string, string>();

  /** Vectors of all texts that have changed since the last question. */
  function vectorsOf(text: string): { readonly index: EntityVectorIndex; readonly vector: Float32Array } {
    if (embed === undefined) {
      throw new AmpError('AMP-1690', 'A copy supports semantic search only with `embed`.', { space: 'none' });
    }
    const vector = embed(text);
    index ??= new EntityVectorIndex(vector.length);
    for (const id of graph.nodes.keys()) {
      const { body } = graph.nodes.get(id)!;
      if (embedded.get(id) === body.text) continue;
      index.set(id, embed(body.text));
      embedded.set(id, body.text);
    }
    for (const id of embedded.keys()) {
      if (graph.nodes.has(id)) continue;
      index.delete(id);
      embedded.delete(id);
    }
    return { index, vector };
  }

  const say = (answers: readonly GraphAnswer[]) => answers as readonly Known[];
  return {
    query({ text, min, asOfMs, limit = 100, ...filter } = {}) {
      if (asOfMs !== undefined) {
        throw new AmpError('AMP-1502', 'A copy keeps no history. Use `asOfMs` with `memory.query`.');
      }

      const sought = text === undefined ? undefined : vectorsOf(text);
      const near = sought && { near: { vector: sought.vector, ...(min !== undefined && { min }) } };
      const found = say(
        queryGraph(graph, { ...(filter as object), ...near, limit: limit + 1 }, sought?.index),
      );
      return toListed(found.slice(0, limit), found.length > limit);
    },
    conflicts: (status) =>
      graph.listConflicts().filter((conflict) => status === undefined || conflict.status === status),
    open: () => say(listOpen(graph)),
    isKnown(problem, min) {
      const { index, vector } = vectorsOf(problem);
      return say(isEntityKnown(graph, index, vector, min));
    },
    path(from, to) {
      const { steps = [], isCut } = findPath(graph, from, to);
      return toListed(steps, isCut);
    },
    sense: (location, isPrefix = false) => traces.sense(location, Date.now(), isPrefix),
  };
}
