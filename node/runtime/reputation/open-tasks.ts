/**
 * Estimates each agent's load as its unanswered awarded tasks divided by its capacity. The state is not persisted, so
 * after a restart an agent counts as idle until its next award.
 */

import type { Did } from '../../../protocol/brand.ts';
import { evictOldest, oldestKey } from '../../../protocol/collections/bounded.ts';
import { CompactMap } from '../../../protocol/collections/compact-map.ts';
import type { Envelope } from '../../../protocol/messages.ts';

/** Assumed number of concurrent tasks for an agent that declares no capacity. A heuristic value. */
const capacityDefault = 8;
/** A task is assumed to have ended after this long at the latest. */
const openMsMax = 3_600_000;
/** Maximum number of tasks tracked per agent. Heuristic: more than any agent runs at once. */
const tasksPerAgentMax = 1_024;
const agentsMax = 4_096;

/**
 * Returns whether `agent` won an award. Contract nets and coalitions send awards to all participants, not only the
 * winner.
 */
export function isAwardTo(award: Extract<Envelope, { type: 'award' }>, agent: string): boolean {
  return award.terms === undefined || award.terms.winner === agent;
}

export class OpenTasks {
  /** For each agent, the assumed end time (Unix ms) of each open task, keyed by requester and task. */
  readonly #tasks = new CompactMap<Did, Map<string, number>>();

  #open(agent: Did, envelope: Extract<Envelope, { type: 'award' }>, nowMs: number): Did {
    const tasks = this.#tasks.get(agent) ?? new Map<string, number>();
    evictOldest(tasks, tasksPerAgentMax - 1);
    tasks.set(
      `${envelope.from} ${envelope.task}`,
      Math.min(envelope.deadlineAt ?? nowMs + openMsMax, nowMs + openMsMax),
    );
    if (!this.#tasks.has(agent) && this.#tasks.size >= agentsMax) {
      this.#tasks.delete(oldestKey(this.#tasks));
    }
    this.#tasks.set(agent, tasks);
    return agent;
  }

  #close(agent: Did, key: string): Did | undefined {
    const tasks = this.#tasks.get(agent);
    if (tasks?.delete(key) !== true) return undefined;
    if (tasks.size === 0) this.#tasks.delete(agent);
    return agent;
  }

  /** Observes a message to or from a local agent. Returns the agent whose load changed, if any. */
  see(envelope: Envelope, receiver: Did | undefined, nowMs: number): Did | undefined {
    switch (envelope.type) {
      case 'award':
        if (receiver === undefined || !isAwardTo(envelope, receiver)) return undefined;
        return this.#open(receiver, envelope, nowMs);
      case 'cancel':
        if (receiver === undefined) return undefined;
        return this.#close(receiver, `${envelope.from} ${envelope.task}`);
      case 'result':
      case 'failure':
      case 'decline':
        if (typeof envelope.to !== 'string') return undefined;
        return this.#close(envelope.from as Did, `${envelope.to} ${envelope.task}`);
      default:
        return undefined;
    }
  }

  /** Returns the agent's load, from 0 to 1. */
  loadOf(agent: Did, capacity: number | undefined, nowMs: number): number {
    const tasks = this.#tasks.get(agent);
    if (tasks === undefined) return 0;
    for (const [key, endMs] of tasks) if (endMs <= nowMs) this.#close(agent, key);
    return Math.min(1, tasks.size / (capacity ?? capacityDefault));
  }
}
