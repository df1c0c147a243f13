/**
 * How busy agents are, as far as this node sees: tasks awarded to them that they have not answered, as a share of what
 * they take on at once. Kept in memory only: after a restart an agent counts as idle until it is awarded something.
 */

import type { Did } from '../../../protocol/brand.ts';
import { CompactMap } from '../../../protocol/compact-map.ts';
import type { Envelope } from '../../../protocol/messages.ts';

/** What an agent that states no capacity is taken to do at once. Judgement. */
const capacityDefault = 8;
/** A task without a deadline is taken to be over after this long. */
const openMsMax = 3_600_000;
/** Remembered at a time. Judgement: more than anybody works on. */
const tasksPerAgentMax = 1_024;
const agentsMax = 4_096;

/** In a contract net and in a coalition everybody concerned hears an award; its terms say whom it went to. */
export function isAwardTo(award: Extract<Envelope, { type: 'award' }>, agent: string): boolean {
  return award.terms === undefined || award.terms.winner === agent;
}

export class OpenTasks {
  /** When each open task of an agent is taken to be over, integer Unix ms, by asker and task. */
  readonly #tasks = new CompactMap<Did, Map<string, number>>();

  #open(agent: Did, envelope: Extract<Envelope, { type: 'award' }>, nowMs: number): Did {
    const tasks = this.#tasks.get(agent) ?? new Map<string, number>();
    if (tasks.size >= tasksPerAgentMax) tasks.delete(tasks.keys().next().value!);
    tasks.set(
      `${envelope.from} ${envelope.task}`,
      Math.min(envelope.deadlineAt ?? nowMs + openMsMax, nowMs + openMsMax),
    );
    if (!this.#tasks.has(agent) && this.#tasks.size >= agentsMax)
      this.#tasks.delete(this.#tasks.keys().next().value!);
    this.#tasks.set(agent, tasks);
    return agent;
  }

  #close(agent: Did, key: string): Did | undefined {
    const tasks = this.#tasks.get(agent);
    if (tasks?.delete(key) !== true) return undefined;
    if (tasks.size === 0) this.#tasks.delete(agent);
    return agent;
  }

  /** A message for a local agent, or from one. The agent whose load changed, if any. */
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

  /** 0 to 1. */
  loadOf(agent: Did, capacity: number | undefined, nowMs: number): number {
    const tasks = this.#tasks.get(agent);
    if (tasks === undefined) return 0;
    for (const [key, endMs] of tasks) if (endMs <= nowMs) this.#close(agent, key);
    return Math.min(1, tasks.size / (capacity ?? capacityDefault));
  }
}
