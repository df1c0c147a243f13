/**
 * The event log of a full-peer run: the agents' messages by conversation, the slowest conversations, and the topology.
 * When the log is full, it drops every second conversation, so that the remaining ones are complete and spread over the
 * run. The first event reports how many remain.
 */

import type { NodeId } from '../../protocol/brand.ts';
import { BoundedMap } from '../../protocol/collections/bounded.ts';
import type { Heard } from '../../protocol/programs/behaviour.ts';
import { conversationsMax, drawnEdgesMax, drawnNodesMax } from '../light/run-log.ts';
import type { RunEvent, RunResult, Topology } from '../scenario/model.ts';
import type { PeerWorld } from './peer-world.ts';
import type { SeenAgent, Witness } from './sim-agent.ts';

/**
 * The maximum number of logged events, about 1 MB. Runs of full peers are slow and few, so they can log more than other
 * models.
 */
const eventsMax = 8_000;
/** Message ids that are tracked. A reply to an older message starts a new conversation. */
const idsMax = 50_000;

interface Talk {
  readonly number: number;
  readonly name: string;
  /** Virtual ms since the start. */
  readonly startMs: number;
  endMs: number;
  messageCount: number;
  readonly agents: Set<number>;
}

/** `conversation` is -1 for events that are never dropped by sampling. */
type Line = RunEvent & { readonly conversation: number };

/** The fields by which a message refers to an earlier one, in order of precedence. */
const threadKeys = ['parent', 'invitation', 'decision', 'request'] as const;
/** Message types that open or close a space. They form one conversation per space, unlike the messages within it. */
const formingTypes = new Set(['invite', 'accept', 'dissolve']);

export class PeerLog implements Pick<Required<Witness>, 'said' | 'heard' | 'crashed' | 'sent'> {
  readonly #world: PeerWorld;
  readonly #startMs: number;
  readonly #talks: Talk[] = [];
  readonly #talkOf = new BoundedMap<string, Talk>(idsMax);
  #lines: Line[] = [];
  #lineCount = 0;
  /** The sampling interval: only every n-th conversation is logged. */
  #every = 1;
  /** The index of each node that appears in the topology picture. */
  readonly #placeOf: ReadonlyMap<NodeId, number>;
  /**
   * Direct packet counts per pair of drawn nodes. The key is the smaller index × {@link drawnNodesMax} + the larger.
   */
  readonly #packets = new Map<number, number>();
  /** A program's agents, by name. The world lists only those of a behaviour. */
  readonly #seen = new Map<string, SeenAgent & { readonly capability?: string }>();
  readonly #crashed = new Set<number>();

  constructor(world: PeerWorld) {
    this.#world = world;
    this.#startMs = world.nowMs;
    this.#placeOf = new Map(world.places.slice(0, drawnNodesMax).map(({ node, index }) => [node, index]));
  }

  said(agent: SeenAgent, message: Heard & { readonly id: string }): void {
    const talk = this.#find(message) ?? this.#begin(agent, message.type);
    talk.messageCount++;
    this.#remember(message, talk);
    this.#note(agent, 'says', message, talk);
  }

  heard(agent: SeenAgent, message: Heard): void {
    const talk = this.#find(message);
    if (talk === undefined) return;
    this.#remember(message, talk);
    this.#note(agent, 'hears', message, talk);
  }

  crashed(place: number): void {
    if (this.#placeOf.size > place) this.#crashed.add(place);
    this.#keep({ atMs: this.#nowMs, what: 'crashes', node: `n${place}`, conversation: -1 });
  }

  sent(place: number, to: NodeId): void {
    if (place >= drawnNodesMax) return;
    const other = this.#placeOf.get(to);
    if (other === undefined) return;
    const pair = Math.min(place, other) * drawnNodesMax + Math.max(place, other);
    this.#packets.set(pair, (this.#packets.get(pair) ?? 0) + 1);
  }

  get #nowMs(): number {
    return this.#world.nowMs - this.#startMs;
  }

  #find(message: Heard): Talk | undefined {
    const own = this.#talkOf.get(idOf(message));
    if (own !== undefined) return own;
    const facts = message.type === 'event' ? (message.event as Readonly<Record<string, unknown>>) : message;
    for (const key of threadKeys) {
      const id = facts[key];
      const talk = typeof id === 'string' ? this.#talkOf.get(id) : undefined;
      if (talk !== undefined) return talk;
    }
    return formingTypes.has(message.type) ? this.#talkOf.get(String(message.space)) : undefined;
  }

  #begin(agent: SeenAgent, type: string): Talk {
    const number = this.#talks.length;
    const name = `${number}: ${type === 'invite' ? 'space opened' : type} by ${agent.name}`;
    const startMs = this.#nowMs;
    const talk = { number, name, startMs, endMs: startMs, messageCount: 0, agents: new Set<number>() };
    this.#talks.push(talk);
    return talk;
  }

  #remember(message: Heard, talk: Talk): void {
    this.#name(idOf(message), talk);
    if (message.type === 'query' || message.type === 'claim' || message.type === 'deposit') {
      this.#name(message.request, talk);
    }
    if (message.type === 'decide') this.#name(message.decision, talk);
    if (message.type === 'invite') this.#name(message.space, talk);
  }

  #name(id: unknown, talk: Talk): void {
    if (typeof id !== 'string' || id === '' || this.#talkOf.has(id)) return;
    this.#talkOf.set(id, talk);
  }

  #note(agent: SeenAgent, what: 'says' | 'hears', message: Heard, talk: Talk): void {
    const atMs = this.#nowMs;
    if (this.#world.agents.length === 0) this.#seen.set(agent.name, agent);
    talk.endMs = atMs;
    talk.agents.add(agent.index);
    if (talk.number % this.#every !== 0) {
      this.#lineCount++;
      return;
    }
    const { type, level } = message;
    const more = typeof level === 'string' ? { level } : {};
    const id = idOf(message).slice(-12);
    this.#keep({ atMs, what, agent: agent.name, type, ...more, id, conversation: talk.number });
  }

  #keep(line: Line): void {
    this.#lineCount++;
    this.#lines.push(line);
    while (this.#lines.length > eventsMax && this.#every < 2 ** 30) {
      this.#every *= 2;
      this.#lines = this.#lines.filter(
        ({ conversation }) => conversation < 0 || conversation % this.#every === 0,
      );
    }
  }

  result(
    timeline: readonly RunEvent[] = [],
  ): Required<Pick<RunResult, 'events' | 'conversations' | 'topology'>> {
    const kept = Math.ceil(this.#talks.length / this.#every);
    const header: RunEvent = {
      atMs: 0,
      what: 'sampled',
      conversations: `${kept} of ${this.#talks.length}`,
      events: `${this.#lines.length} of ${this.#lineCount}`,
    };
    const slowest = this.#talks
      .map(({ name, startMs, endMs, messageCount, agents }) => ({
        name,
        startMs,
        durationMs: endMs - startMs,
        messageCount,
        participantCount: agents.size,
      }))
      .sort((a, b) => b.durationMs - a.durationMs || a.startMs - b.startMs)
      .slice(0, conversationsMax);
    const events = [header, ...this.#lines, ...timeline].sort((a, b) => a.atMs - b.atMs);
    return { events, conversations: slowest, topology: this.#draw() };
  }

  #draw(): Topology {
    const { places, agents } = this.#world;
    const shown = places.slice(0, drawnNodesMax);
    const nodes = shown.map(({ index }) => {
      const hosted = (agents.length > 0 ? agents : [...this.#seen.values()]).filter(
        ({ home }) => home === index,
      );
      const isCrashed = this.#crashed.has(index);
      const words = hosted.map(({ name, capability }) => (capability ? `${name} (${capability})` : name));
      return {
        name: `n${index}`,
        kind: `${isCrashed ? 'crashed and came back' : 'ran throughout'}, ${describeCount(hosted.length)}`,
        ...(words.length === 0 ? {} : { note: words.join(', ') }),
      };
    });
    const edges = shown.flatMap(({ index, peer }) =>
      (peer?.peers() ?? []).flatMap((node): (readonly [number, number, number])[] => {
        const other = this.#placeOf.get(node);
        if (other === undefined || other <= index) return [];
        return [[index, other, 1 + (this.#packets.get(index * drawnNodesMax + other) ?? 0)]];
      }),
    );
    edges.sort((x, y) => y[2] - x[2] || x[0] - y[0] || x[1] - y[1]);
    const cutNodes =
      shown.length < places.length ? ` The first ${shown.length} of ${places.length} nodes are shown.` : '';
    const cutEdges =
      edges.length > drawnEdgesMax
        ? ` The ${drawnEdgesMax} busiest of ${edges.length} connections are shown.`
        : '';
    return {
      about: `Connections between nodes at the end of the run. A thicker line means more direct traffic.${cutNodes}${cutEdges}`,
      nodes,
      edges: edges.slice(0, drawnEdgesMax),
    };
  }
}

/** Returns a message's id. For a receipt it returns the id of the first message that it confirms. */
function idOf(message: Heard): string {
  return String(message.type === 'receipt' ? (message.ids as readonly string[])[0] : (message.id ?? ''));
}

function describeCount(count: number): string {
  if (count === 0) return 'hosts no agent';
  return count === 1 ? 'hosts an agent' : `hosts ${count} agents`;
}
