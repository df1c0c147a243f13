/**
 * An agent's bounded inbox of context changes, ordered by relevance. Dropped items are counted, so that a flooded agent
 * can report it.
 */
import { compareText } from '../bytes.ts';
import { type Ignored, ignore, type MachineInput } from '../machine.ts';

export type AttentionInput =
  | (MachineInput & {
      readonly type: 'noticed';
      readonly id: string;
      readonly relevance: number;
      /**
       * True if the item is addressed to this agent or concerns its work. A pinned item ranks first and is never
       * dropped.
       */
      readonly isPinned?: boolean;
    })
  /** The item no longer needs attention. */
  | (MachineInput & { readonly type: 'settled'; readonly id: string })
  | (MachineInput & { readonly type: 'wanted'; readonly count: number });

export type AttentionEffect =
  | { readonly type: 'attend'; readonly ids: readonly string[] }
  | { readonly type: 'drop'; readonly id: string; readonly reason: 'crowded-out' | 'irrelevant' }
  | Ignored;

export interface AttentionInit {
  /** The maximum number of items kept, not counting pinned ones. @default 128 */
  readonly capacity?: number;
  /** Less relevant things are not kept, 0 to 1. @default 0 */
  readonly relevanceMin?: number;
}

export interface AttentionMachine {
  step(input: AttentionInput): readonly AttentionEffect[];
  readonly size: number;
  readonly droppedCount: number;
}

interface Noticed {
  readonly id: string;
  readonly relevance: number;
  readonly atMs: number;
  readonly isPinned: boolean;
}

export function createAttention(init: AttentionInit = {}): AttentionMachine {
  const capacity = init.capacity ?? 128;
  const relevanceMin = init.relevanceMin ?? 0;
  const queue = new Map<string, Noticed>();
  const pinned = new Map<string, Noticed>();
  let droppedCount = 0;

  function step(input: AttentionInput): readonly AttentionEffect[] {
    switch (input.type) {
      case 'noticed':
        return notice({
          id: input.id,
          relevance: cleanShare(input.relevance),
          atMs: input.atMs,
          isPinned: input.isPinned === true,
        });
      case 'settled':
        return queue.delete(input.id) || pinned.delete(input.id) ? [] : ignore('not-waiting');
      case 'wanted':
        return attend(input.count);
    }
  }

  function notice(item: Noticed): readonly AttentionEffect[] {
    const known = pinned.get(item.id) ?? queue.get(item.id);
    const gainsPin = item.isPinned && !known?.isPinned;
    if (known !== undefined && !gainsPin && known.relevance >= item.relevance) return ignore('known');
    const kept = known === undefined ? item : { ...item, atMs: known.atMs };
    if (item.isPinned || known?.isPinned === true) {
      queue.delete(item.id);
      pinned.set(item.id, { ...kept, isPinned: true });
      return [];
    }
    if (item.relevance < relevanceMin) return drop(item.id, 'irrelevant');
    queue.set(item.id, kept);
    if (queue.size <= capacity) return [];
    const least = [...queue.values()].reduce((worst, queued) =>
      compareRank(queued, worst) > 0 ? queued : worst,
    );
    queue.delete(least.id);
    return drop(least.id, 'crowded-out');
  }

  function drop(id: string, reason: 'crowded-out' | 'irrelevant'): readonly AttentionEffect[] {
    if (reason === 'crowded-out') droppedCount += 1;
    return [{ type: 'drop', id, reason }];
  }

  function attend(count: number): readonly AttentionEffect[] {
    const ids = [...ranked(pinned), ...ranked(queue)].slice(0, count).map((item) => item.id);
    for (const id of ids) if (!pinned.delete(id)) queue.delete(id);
    return ids.length === 0 ? ignore('nothing-waits') : [{ type: 'attend', ids }];
  }

  function ranked(some: ReadonlyMap<string, Noticed>): readonly Noticed[] {
    return [...some.values()].sort(compareRank);
  }

  return {
    step,
    get size() {
      return queue.size + pinned.size;
    },
    get droppedCount() {
      return droppedCount;
    },
  };
}

/** Most relevant first; then the older one, then by id, so that equal queues drop the same. */
function compareRank(a: Noticed, b: Noticed): number {
  return b.relevance - a.relevance || a.atMs - b.atMs || compareText(a.id, b.id);
}

/** The weights of the job's goal and the agent's capabilities in relevance. Capabilities are chosen to count more. */
export const relevanceWeights = { goal: 0.4, capability: 0.6 } as const;

export interface RelevanceFacts {
  readonly goal: string;
  readonly capabilities: readonly string[];
}

/** The semantic similarity of two texts, 0 to 1. */
export type TextSimilarity = (a: string, b: string) => number;

/** Relevance of a text to an agent in a job, 0 to 1. */
export function scoreRelevance(text: string, facts: RelevanceFacts, similarity: TextSimilarity): number {
  const toGoal = facts.goal === '' ? 0 : cleanShare(similarity(text, facts.goal));
  const toSelf = Math.max(
    0,
    ...facts.capabilities.map((capability) => cleanShare(similarity(text, capability))),
  );
  return relevanceWeights.goal * toGoal + relevanceWeights.capability * toSelf;
}

function cleanShare(value: number): number {
  return Number.isFinite(value) ? Math.min(1, Math.max(0, value)) : 0;
}
