/** What an agent offers to its program, and what it is told. */
import type { Did } from '../../protocol/brand.ts';
import type { ChannelEnvelope } from '../../protocol/channel/index.ts';
import type { AmpError } from '../../protocol/errors.ts';
import type { Draft, Envelope, EnvelopeOf, EnvelopeType } from '../../protocol/messages.ts';
import type { Members } from '../../protocol/records.ts';
import type { Queue, QueueInit } from '../queue/index.ts';
import type { AgentKey } from './agent-key.ts';
import type { AgentStore } from './agent-store.ts';
import type { BlobClient } from './blobs.ts';
import type { NodeAddress, Welcome } from './connection.ts';
import type { Queries } from './queries.ts';

/** A message as it is handed to an agent: the signed envelope, and what the node says beside it. */
export type Delivered = { [Type in EnvelopeType]: DeliveredOf<Type> }[EnvelopeType];
/** One flat object type, not an intersection: the compiler then tells the types of a union apart by `type` alone. */
export type DeliveredOf<Type extends EnvelopeType> = Flat<EnvelopeOf<Type> & DeliveryFacts>;
type Flat<Shape> = { [Field in keyof Shape]: Shape[Field] };

interface DeliveryFacts {
  readonly delivery?: {
    readonly redelivered?: boolean;
    readonly history?: boolean;
    readonly similarity?: number;
    /** Long content is in its place; this is what its author signed there. */
    readonly signed?: Readonly<Record<string, unknown>>;
  };
}

export interface Receipt {
  readonly level: 'accepted' | 'stored' | 'delivered' | 'processed' | 'dead';
  readonly ids: readonly string[];
  readonly receiver?: Did;
  readonly reason?: string;
  readonly facts?: Readonly<Record<string, unknown>>;
}

export interface CapabilityAnnouncement {
  readonly text: string;
  readonly capability?: string;
  readonly tags?: readonly string[];
  /** Up to 16 typical requests. They make discovery more accurate. */
  readonly examples?: readonly string[];
  readonly [field: string]: unknown;
}

export interface AgentInit {
  readonly nodes: readonly NodeAddress[];
  readonly name: string;
  /** The agent's own key; without one the node hosts the agent and holds its key. */
  readonly key?: AgentKey;
  /** The resume secret of a hosted agent. Without it the client keeps and finds it itself. */
  readonly resume?: string;
  /** Where the client keeps it. @default files in `$AMPMESH_HOME/agents`; nowhere in a browser */
  readonly store?: AgentStore;
  readonly capabilities?: readonly CapabilityAnnouncement[];
  /** Least similarity at which a broadcast wakes this agent. */
  readonly threshold?: number;
  readonly reconnectMs?: number;
  /** How long to look for a node at first, ms. @default `reconnectMs` */
  readonly reachMs?: number;
  /** The key is used for this one program, so the mesh forgets the agent when it closes. @default false */
  readonly transient?: boolean;
  /** Hears all that the node says, once, from the welcome on: also what comes before anybody can listen. */
  readonly hear?: (message: Readonly<Record<string, unknown>>) => void;
}

/** What an agent says: like an envelope, without what is filled in. */
export type Saying = Draft;

export interface AgentEvents {
  message: (message: Delivered) => void;
  /** This agent said something: what was said, as it left. */
  sent: (message: Envelope) => void;
  receipt: (receipt: Receipt) => void;
  /** The node refused something, or warns. */
  error: (error: AmpError) => void;
  /** Attached to a node, for the first time or again. */
  up: (welcome: Welcome) => void;
  down: (reason: string) => void;
  /** No node can be reached any more. */
  lost: (error: AmpError) => void;
  /** Called once, when no node can be reached any more or the agent was closed. */
  over: (error: AmpError) => void;
  /** A member record of a space. */
  members: (record: Members) => void;
  event: (subscription: string, event: Record<string, unknown>) => void;
  /** A word of a direct channel. */
  channel: (message: ChannelEnvelope) => void;
  /** A word of the node's replica of a space, for a copy of it. */
  sync: (body: Record<string, unknown>) => void;
}

export interface Agent extends Queries {
  readonly did: Did;
  readonly name: string;
  readonly mesh: string;
  /** The resume secret of a hosted agent. */
  readonly resume: string | undefined;
  readonly isUp: boolean;
  /** The node that it is attached to, or was last. */
  readonly node: Did;
  /** What that node says it can do. */
  readonly nodeFeatures?: readonly string[];
  readonly blobs: BlobClient;
  /** What it announces. */
  readonly capabilities: readonly CapabilityAnnouncement[];
  /** Hear something; the answer ends it. */
  on<Name extends keyof AgentEvents>(name: Name, listener: NoInfer<AgentEvents[Name]>): () => void;
  /**
   * Say something. Resolves with the message's id once the node has it for good.
   * @throws AmpError what the node answered when it refused.
   */
  send(saying: Saying): Promise<string>;
  /** Say something that nobody keeps, such as a channel's words; false when there is no connection, or when it is not wanted, once it is signed. */
  sendUnkept(saying: Saying, isStillWanted?: () => boolean): Promise<boolean>;
  broadcast(query: string, rest?: Partial<Extract<Saying, { type: 'broadcast' }>>): Promise<string>;
  propose(
    content: string | Record<string, unknown>,
    rest?: Partial<Extract<Saying, { type: 'proposal' }>>,
  ): Promise<string>;
  buildOn(
    parent: string,
    content: string | Record<string, unknown>,
    rest?: Partial<Extract<Saying, { type: 'build_on' }>>,
  ): Promise<string>;
  /** Announce a capability, or change one. @throws AmpError AMP-1002 for one that no node takes. */
  announce(capability: CapabilityAnnouncement): void;
  withdraw(capability: string): void;
  /** Ask the node something that no other method asks: `space`, `mail`, `heads`, … */
  query(
    what: string,
    text?: string,
    filter?: Record<string, unknown>,
  ): Promise<{ items: unknown[]; explain?: Record<string, unknown> }>;
  /**
   * Send the node a message that it answers, such as `claim` or `sense`, and wait for the answer.
   * @throws AmpError what the node answered, or AMP-1505 when it did not answer in time.
   */
  askNode(message: { readonly type: string } & Record<string, unknown>): Promise<Record<string, unknown>>;
  subscribe(filter: Record<string, unknown>, listener: (event: Record<string, unknown>) => void): () => void;
  /** A queue that the mesh keeps, by name. */
  queue<Value = unknown, Result = unknown>(name: string, init?: QueueInit): Queue<Value, Result>;
  /** Tell the sender that its message was worked off. */
  confirmProcessed(id: string): void;
  /** Send a member record along, so that a node learns of a space. */
  showRecords(records: readonly object[]): void;
  /** Sign with the agent's own key; `undefined` for a hosted agent, whose key is the node's. */
  sign(bytes: Uint8Array): Promise<Uint8Array | undefined>;
  /** Say something to the node only, such as a vote; false when there is no connection just now. */
  tellNode(message: Readonly<Record<string, unknown>>): boolean;
  /** Tell whoever listens for `error`: for what fails beside the work of the agent. */
  report(error: AmpError): void;
  /** Waits up to 3 s until the node has accepted all messages that are being sent. `close` drops those that it has not. */
  flush(): Promise<void>;
  close(): void;
}
