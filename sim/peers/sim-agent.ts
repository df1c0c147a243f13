/** One simulated agent: runs a behaviour against a node, and acknowledges messages as the real client does. */

import type { MeshPeer } from '../../node/runtime/mesh-peer.ts';
import type { attachmentBytes, LocalAgent } from '../../node/runtime/presence/index.ts';
import type { Did, NodeId } from '../../protocol/brand.ts';
import { evictOldest } from '../../protocol/collections/bounded.ts';
import { LongCompactMap } from '../../protocol/collections/compact-map.ts';
import { createMessageId } from '../../protocol/message-id.ts';
import { isEdgeType } from '../../protocol/messages.ts';
import type { Clock, Rng } from '../../protocol/ports.ts';
import type { Behaviour, Heard, ThinkingContext } from '../../protocol/programs/behaviour.ts';
import type { TimelineEntry } from '../../protocol/timeline/index.ts';
import type { SimKernel } from '../clock/kernel.ts';
import type { RandomStream } from '../clock/random.ts';
import type { Thinker } from '../llm/index.ts';
import type { MachineFaults } from '../machines/index.ts';

/** The fields of an agent that witnesses can read, for both behaviours and programs. */
export type SeenAgent = Pick<SimAgent, 'index' | 'name' | 'did' | 'home' | 'attachedAtMs' | 'movedAtMs'>;

/** Synchronously observes the traffic between agents and their nodes. */
export interface Witness {
  said?(agent: SeenAgent, message: Heard & { readonly id: string }): void;
  /** Called for each message from the node to the agent. A message with a `mailId` must be acknowledged. */
  heard?(agent: SeenAgent, message: Heard, mailId: string | undefined): void;
  acknowledged?(agent: SeenAgent, mailId: string): void;
  crashed?(place: number): void;
  /** These two concern only the agents of programs. */
  joined?(agent: SeenAgent): void;
  logged?(place: number, name: string, text: string, isWarning: boolean): void;
  /** Called for each entry of the timeline, with the node that logged it. */
  described?(entry: TimelineEntry, place: number): void;
  /** Called when a node sends a direct packet. */
  sent?(place: number, to: NodeId, bytes: Uint8Array): void;
}

/** Combines observers into one that calls them in order. The list may grow later. */
export function joinWitnesses(all: readonly Witness[]): Witness {
  return {
    said(agent, message) {
      for (const witness of all) witness.said?.(agent, message);
    },
    heard(agent, message, mailId) {
      for (const witness of all) witness.heard?.(agent, message, mailId);
    },
    acknowledged(agent, mailId) {
      for (const witness of all) witness.acknowledged?.(agent, mailId);
    },
    crashed(place) {
      for (const witness of all) witness.crashed?.(place);
    },
    joined(agent) {
      for (const witness of all) witness.joined?.(agent);
    },
    logged(place, name, text, isWarning) {
      for (const witness of all) witness.logged?.(place, name, text, isWarning);
    },
    sent(place, to, bytes) {
      for (const witness of all) witness.sent?.(place, to, bytes);
    },
  };
}

/** The parts of the simulation that an agent uses. */
export interface AgentSurroundings {
  readonly nowMs: number;
  readonly kernel: Pick<SimKernel, 'schedule' | 'nowMs'>;
  /** While true, agents acknowledge messages but do not process or send any. */
  readonly isQuiet: boolean;
  /** Interns an agent name, so that all holders share one string. */
  nameOnce(name: string): string;
  signAttachment(did: Did, proposal: Parameters<typeof attachmentBytes>[0]): string;
  readonly thinker: Thinker;
  readonly machines?: MachineFaults | undefined;
  countFor(agent: number, figure: string, amount?: number): void;
  measureFor(agent: number, figure: string, value: number): void;
  /** The agent's neighbours that have joined the mesh so far. */
  neighboursOf(agent: number): readonly Did[];
}

export interface SimAgentInit {
  readonly index: number;
  readonly agentCount: number;
  readonly name: string;
  /** The index of the agent's node. */
  readonly home: number;
  readonly behaviour: Behaviour;
  readonly world: AgentSurroundings;
  readonly rng: Rng;
  readonly random: RandomStream;
  /** The agent's own key, or `undefined` if its node holds the key. */
  readonly ownKey: Did | undefined;
  readonly witness: Witness;
  /** How long it takes to read and acknowledge, ms, at least 1. */
  readonly readMs: number;
}

/** How many message ids are remembered for deduplication. */
const readMax = 10_000;

export class SimAgent {
  readonly index: number;
  readonly name: string;
  home: number;
  /** The agent's DID, set when it first attaches to a node. */
  did: Did | undefined;
  isUp = false;
  /** When it last got a connection, Unix ms. */
  attachedAtMs = 0;
  /** When it last moved to another node, Unix ms. */
  movedAtMs = Number.NEGATIVE_INFINITY;

  readonly #init: SimAgentInit;
  /**
   * The sender of each message already read, by mail id. If two senders use one id, the key also includes the sender.
   */
  readonly #read = new LongCompactMap<string, string>();
  #peer: MeshPeer | undefined;
  #local: LocalAgent | undefined;
  #clock: Clock | undefined;
  #resume: string | undefined;
  #attachmentSeq = 0;
  /** Identifies the current connection, so that late messages of an earlier one are dropped. */
  #session = 0;

  constructor(init: SimAgentInit) {
    this.#init = init;
    this.index = init.index;
    this.name = init.name;
    this.home = init.home;
  }

  /** The agent's capability text, if it has one. */
  get capability(): string | undefined {
    return this.#init.behaviour.capability;
  }

  /** Attaches or reattaches the agent to a node. */
  attach(peer: MeshPeer, clock: Clock): void {
    const local = this.#init.ownKey === undefined ? this.#attachHosted(peer) : this.#attachSovereign(peer);
    this.#peer = peer;
    this.#clock = clock;
    this.#local = local;
    this.did = local.did;
    this.isUp = true;
    this.attachedAtMs = this.#init.world.nowMs;
    const session = ++this.#session;
    const { capability } = this.#init.behaviour;
    peer.agents.connect(
      local,
      {
        send: (text, mailId) => this.#hear(session, text, mailId),
        supersede: () => {
          if (session === this.#session) this.isUp = false;
        },
      },
      capability === undefined ? {} : { capabilities: [{ text: capability }] },
    );
    this.#init.behaviour.start?.(this.#createContext());
  }

  /** Drops the connection without notifying the node. */
  detach(): void {
    this.isUp = false;
    this.#session++;
    this.#peer = undefined;
    this.#local = undefined;
  }

  /** Sends a message as this agent and returns its id. Sends nothing while the node is down. */
  send(message: Readonly<Record<string, unknown>> & { readonly type: string }): string {
    const { rng, witness, world } = this.#init;
    const isEdge = isEdgeType(message.type);
    const id = (message.id as string | undefined) ?? createMessageId(world.nowMs, rng);
    if (this.#peer === undefined || this.#local === undefined) return id;
    const whole = isEdge ? message : { ...message, id };
    witness.said?.(this, { ...whole, id });
    this.#peer.agents.receive(this.#local, JSON.stringify(whole));
    return id;
  }

  /** Delivers an `alarm` message, with which a workload triggers an action of the agent. */
  hear(word: string): void {
    if (this.isUp) this.#init.behaviour.on({ type: 'alarm', word }, this.#createContext());
  }

  #attachHosted(peer: MeshPeer): LocalAgent {
    const attached = peer.local.attachHosted(this.name, this.#resume);
    if (!attached.ok) throw new Error(`${this.name} cannot attach: ${attached.refusal.message}`);
    this.#resume ??= attached.value.resume;
    return attached.value.agent;
  }

  #attachSovereign(peer: MeshPeer): LocalAgent {
    const did = this.#init.ownKey!;
    const proposal = peer.local.proposeAttachment(did, this.name, this.#attachmentSeq + 1);
    this.#attachmentSeq = proposal.seq;
    const attached = peer.local.attachSovereign(proposal, this.#init.world.signAttachment(did, proposal));
    if (!attached.ok) throw new Error(`${this.name} cannot attach: ${attached.refusal.message}`);
    return attached.value.agent;
  }

  #hear(session: number, text: string, mailId: string | undefined): void {
    if (session !== this.#session) return;
    const message = JSON.parse(text) as Heard;
    this.#init.witness.heard?.(this, message, mailId);
    // Deliver later, so that the agent never replies within the node's own event.
    this.#after(this.#init.readMs, () => {
      if (session !== this.#session) return;
      if (mailId !== undefined) this.#acknowledge(mailId);
      // Like the real client, acknowledge a duplicate without processing it again.
      if (mailId !== undefined && this.#isRead(String(message.from), mailId)) return;
      if (!this.#init.world.isQuiet) this.#init.behaviour.on(message, this.#createContext());
    });
  }

  /** A behaviour calls its node directly, so it runs only while that node does. */
  #after(delayMs: number, callback: () => void): void {
    const { kernel, machines } = this.#init.world;
    kernel.schedule(
      kernel.nowMs() + delayMs,
      machines ? () => machines.nodeOf(this.home).run(callback) : callback,
    );
  }

  #isRead(from: string, mailId: string): boolean {
    const known = this.#read.get(mailId);
    const key = known === undefined || known === from ? mailId : `${from} ${mailId}`;
    if (this.#read.get(key) === from) return true;
    this.#read.set(key, this.#init.world.nameOnce(from));
    evictOldest(this.#read, readMax);
    return false;
  }

  #acknowledge(mailId: string): void {
    this.#init.witness.acknowledged?.(this, mailId);
    this.#peer!.agents.acknowledge(this.#local!, [mailId], 'delivered');
  }

  /** The context is created on demand, because most agents are idle most of the time. */
  #createContext(): ThinkingContext {
    const { world, index, agentCount, name, random, behaviour } = this.#init;
    const self = () => this.did!;
    return {
      get self() {
        return self();
      },
      name,
      index,
      agentCount,
      nowMs: () => this.#clock!.nowMs(),
      random: () => random.unit(),
      send: (message) => this.send(message),
      after: (delayMs, word) => {
        const isDelay = delayMs >= 0;
        if (!isDelay) throw new RangeError(`\`after\` needs a delay of at least 0 ms, not ${delayMs}`);
        const session = this.#session;
        this.#after(delayMs, () => {
          if (session === this.#session && !world.isQuiet) {
            behaviour.on({ type: 'alarm', word }, this.#createContext());
          }
        });
      },
      ask: (model, prompt, system) => {
        const thought = world.thinker.ask(index, model, prompt, system);
        const { request } = thought;
        const session = this.#session;
        this.#after(thought.answerMs, () => {
          if (session === this.#session && !world.isQuiet) {
            behaviour.on({ type: 'thought', request, text: thought.finish().text }, this.#createContext());
          }
        });
        return request;
      },
      count: (figure, amount) => world.countFor(index, figure, amount),
      measure: (figure, value) => world.measureFor(index, figure, value),
      neighbours: () => world.neighboursOf(index),
    };
  }
}
