/**
 * An agent's bounded inbox, ordered by relevance: entries of its spaces, knowledge graph claims, and direct messages.
 * Dropped items are counted, so that a flooded agent knows that it missed some. Items addressed to the agent or about
 * its own work come first and are never dropped.
 */

import {
  createAttention,
  scoreRelevance,
  type TextSimilarity,
  wordSimilarity,
} from '../../protocol/attention/index.ts';
import { evictOldest } from '../../protocol/collections/bounded.ts';
import { contentOf } from '../../protocol/message-types/content-of.ts';
import { cutText } from '../../protocol/text/cut-text.ts';
import type { Agent, Delivered } from '../connection/index.ts';

export interface ContextChange {
  /** The message's id, or the entity's. */
  readonly id: string;
  readonly space: string | undefined;
  /** The message's type, or `claim` for a change in the shared memory. */
  readonly kind: string;
  readonly text: string;
  /** Similarity to the space's goal and to the agent's capabilities, 0 to 1. */
  readonly relevance: number;
  /** Meant for this agent, or about its own work. */
  readonly isPinned: boolean;
  readonly message: Delivered | undefined;
}

export interface InboxInit {
  /** The maximum number of changes kept, not counting pinned ones. @default 128 */
  readonly capacity?: number;
  /** Less relevant changes are not kept, and not counted as fallen out. @default 0 */
  readonly relevanceMin?: number;
  /** The capabilities against which relevance is measured. @default the agent's announced capabilities */
  readonly capabilities?: readonly string[];
  /** @default wordSimilarity */
  readonly similarity?: TextSimilarity;
  /** Restricts the inbox to this space and to direct messages. @default all of its spaces */
  readonly space?: string;
}

export interface Taken {
  /** The changes: pinned ones first, then by relevance. */
  readonly changes: readonly ContextChange[];
  /** Changes dropped since the last `take`. */
  readonly droppedCount: number;
}

export interface ContextInbox {
  readonly size: number;
  /** Total changes dropped. */
  readonly droppedCount: number;
  take(count?: number): Taken;
  /** Adds a listener for new changes. Returns a function that removes it. */
  onChange(listener: () => void): () => void;
  /** Also receives the claims of a space's knowledge graph. */
  followClaims(space: string): void;
  stop(): void;
}

/** Most ids of own messages and tasks that are tracked, to recognize changes about them. */
const ownMax = 4_096;
const goalsMax = 256;

/** Opens an inbox. Do so before the agent sends anything: only replies to later messages are recognized as its own. */
export function openInbox(agent: Agent, init: InboxInit = {}): ContextInbox {
  const queue = createAttention({
    ...(init.capacity === undefined ? {} : { capacity: init.capacity }),
    ...(init.relevanceMin === undefined ? {} : { relevanceMin: init.relevanceMin }),
  });
  const similarity = init.similarity ?? wordSimilarity;
  const waiting = new Map<string, ContextChange>();
  const listeners = new Set<() => void>();
  const goals = new Map<string, string>();
  /** Ids of this agent's messages, and of its current awards and tasks. */
  const ownIds = new Set<string>();
  let toldCount = 0;

  function receive(message: Delivered): void {
    const { space } = message;
    const isForMe = message.to === agent.did;
    const isOutsideSpace = space === undefined || (init.space !== undefined && space !== init.space);
    if (!isForMe && isOutsideSpace) return;
    if (message.type === 'broadcast' && message.job === true && space !== undefined) {
      remember(goals, space, message.query);
    }
    if (isForMe && message.type === 'award') for (const id of [message.id, message.task]) keep(ownIds, id);
    const text = textOf(message);
    notice({
      id: message.id,
      space,
      kind: message.type,
      text,
      isPinned: isForMe || isAboutOwn(message, ownIds),
      message,
    });
  }

  function notice(change: Omit<ContextChange, 'relevance'>): void {
    const capabilities = init.capabilities ?? agent.capabilities.map((capability) => capability.text);
    const goal = goals.get(change.space ?? '') ?? '';
    const relevance = scoreRelevance(change.text, { goal, capabilities }, similarity);
    const { id, isPinned } = change;
    waiting.set(id, { ...change, relevance });
    for (const effect of queue.step({ type: 'noticed', id, relevance, isPinned, atMs: Date.now() })) {
      if (effect.type === 'drop') waiting.delete(effect.id);
    }
    for (const listener of listeners) listener();
  }

  function take(count = Number.MAX_SAFE_INTEGER): Taken {
    const changes: ContextChange[] = [];
    for (const effect of queue.step({ type: 'wanted', count, atMs: Date.now() })) {
      if (effect.type !== 'attend') continue;
      for (const id of effect.ids) {
        changes.push(waiting.get(id)!);
        waiting.delete(id);
      }
    }
    const droppedCount = queue.droppedCount - toldCount;
    toldCount = queue.droppedCount;
    return { changes, droppedCount };
  }

  function followClaims(space: string): void {
    const end = agent.subscribe({ topic: 'graph', space }, (event) => {
      for (const change of (event.changes ?? []) as { readonly id: string; readonly entity?: unknown }[]) {
        const text = cutText(JSON.stringify(change.entity ?? change), textMax);
        notice({ id: change.id, space, kind: 'claim', text, isPinned: false, message: undefined });
      }
    });
    endings.push(end);
  }

  const endings = [
    agent.on('message', receive),
    agent.on('sent', (message) => {
      keep(ownIds, message.id);
      if (!endsTask.has(message.type) || !('task' in message)) return;
      ownIds.delete(message.task);
    }),
  ];
  return {
    get size() {
      return queue.size;
    },
    get droppedCount() {
      return queue.droppedCount;
    },
    take,
    onChange(listener) {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
    followClaims,
    stop() {
      for (const end of endings) end();
      listeners.clear();
    },
  };
}

/** Characters of a change that are used for ranking. */
const textMax = 4_096;
const endsTask = new Set<string>(['result', 'failure', 'decline']);

function textOf(message: Delivered): string {
  const said = contentOf(message);
  return cutText(typeof said === 'string' ? said : JSON.stringify(said ?? ''), textMax);
}

/** Whether a message refers to one of this agent's messages or current tasks. */
function isAboutOwn(message: Delivered, own: ReadonlySet<string>): boolean {
  const { parent, references, of, supersedes, concern, task } = message as Readonly<Record<string, unknown>>;
  const named = [parent, of, supersedes, concern, task, ...((references as unknown[] | undefined) ?? [])];
  return named.some((id) => typeof id === 'string' && own.has(id));
}

function keep(ids: Set<string>, id: string): void {
  ids.delete(id);
  ids.add(id);
  evictOldest(ids, ownMax);
}

function remember(goals: Map<string, string>, space: string, goal: string): void {
  goals.set(space, goal);
  evictOldest(goals, goalsMax);
}
