/** The bounded log of a run: events, the slowest conversations, and the communication graph. */
import type { Conversation, RunEvent, RunResult, Topology } from '../scenario/model.ts';

/**
 * The maximum number of logged events per run. The last line counts the rest. A sweep of 1,000 runs stays below 100 MB.
 */
export const eventsMax = 1_000;
export const conversationsMax = 10;
/** Only this many nodes are drawn, because a larger graph is unreadable. */
export const drawnNodesMax = 60;
export const drawnEdgesMax = 240;

/** A message between two agents within a conversation. */
export interface Passed {
  readonly from: number;
  readonly to: number;
  readonly type: string;
  readonly thread: string;
}

interface Talk {
  readonly startMs: number;
  endMs: number;
  messageCount: number;
  readonly participants: Set<number>;
}

export class RunLog {
  readonly #events: RunEvent[] = [];
  #eventCount = 0;
  readonly #talks = new Map<string, Talk>();
  /** Message counts by pair of agents: smaller index × agents + larger index. */
  readonly #pairs = new Map<number, number>();
  readonly #kinds: string[];
  readonly #told: Conversation[] = [];

  constructor(agentCount: number) {
    this.#kinds = Array.from({ length: agentCount }, () => 'agent');
  }

  /** Sets an agent's role for the topology picture, such as `coordinator`. */
  name(agent: number, kind: string): void {
    this.#kinds[agent] = kind;
  }

  note(atMs: number, what: string, facts: Readonly<Record<string, string | number | boolean>> = {}): void {
    this.#eventCount++;
    if (this.#events.length < eventsMax) this.#events.push({ atMs, what, ...facts });
  }

  /** Counts events that the caller did not log. */
  omit(count: number): void {
    this.#eventCount += count;
  }

  said({ from, to, type, thread }: Passed, atMs: number): void {
    this.note(atMs, 'said', { from, to, type, thread });
    const talk = this.#talks.get(thread) ?? {
      startMs: atMs,
      endMs: atMs,
      messageCount: 0,
      participants: new Set<number>(),
    };
    this.#talks.set(thread, talk);
    talk.messageCount++;
    talk.participants.add(from).add(to);
    this.passed(from, to);
  }

  /** Counts a message that belongs to no conversation. */
  passed(from: number, to: number): void {
    const pair = Math.min(from, to) * this.#kinds.length + Math.max(from, to);
    this.#pairs.set(pair, (this.#pairs.get(pair) ?? 0) + 1);
  }

  /** Adds a conversation that was not built from logged messages. */
  tell(conversation: Conversation): void {
    this.#told.push(conversation);
  }

  heard({ thread }: Pick<Passed, 'thread'>, atMs: number): void {
    const talk = this.#talks.get(thread)!;
    talk.endMs = Math.max(talk.endMs, atMs);
  }

  result(): Required<Pick<RunResult, 'events' | 'conversations' | 'topology'>> {
    const left = this.#eventCount - this.#events.length;
    const last = this.#events.at(-1)?.atMs ?? 0;
    const cut: RunEvent[] = left > 0 ? [{ atMs: last, what: 'left-out', count: left }] : [];
    return {
      events: [...this.#events, ...cut],
      conversations: this.#slowest(),
      topology: this.#draw(),
    };
  }

  #slowest(): readonly Conversation[] {
    const talks = [...this.#talks].map(([name, { startMs, endMs, messageCount, participants }]) => ({
      name,
      startMs,
      durationMs: endMs - startMs,
      messageCount,
      participantCount: participants.size,
    }));
    return [...talks, ...this.#told]
      .sort((a, b) => b.durationMs - a.durationMs || (a.name < b.name ? -1 : 1))
      .slice(0, conversationsMax);
  }

  #draw(): Topology {
    const count = this.#kinds.length;
    const shown = Math.min(count, drawnNodesMax);
    const edges = [...this.#pairs]
      .map(([pair, weight]) => [Math.floor(pair / count), pair % count, weight] as const)
      .filter(([a, b]) => a < shown && b < shown && a !== b)
      .sort((x, y) => y[2] - x[2] || x[0] - y[0] || x[1] - y[1]);
    const cut = shown < count ? ` The first ${shown} of ${count} agents are shown.` : '';
    return {
      about: `Messages between agents. A thicker line means more messages.${cut}`,
      nodes: this.#kinds.slice(0, shown).map((kind, i) => ({ name: String(i), kind })),
      edges: edges.slice(0, drawnEdgesMax),
    };
  }
}
