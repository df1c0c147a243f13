/**
 * The Raft wire protocol. A packet consists of text lines: a protocol tag, one JSON message, and that message's payload
 * lines, which a keeper stores unparsed.
 */
import * as z from 'zod';
import type { NodeId } from '../brand.ts';
import { readUtf8, utf8, utf8Lines } from '../bytes.ts';
import { compileIfHot } from '../decode.ts';
import { didPattern } from '../identity/did.ts';
import type { Persist } from '../machine.ts';
import * as f from '../message-fields.ts';
import type { StoreCall } from './external/work-store.ts';

const node = z.custom<NodeId>((value) => typeof value === 'string' && didPattern.test(value));
const nodes = z.array(node).max(16);
const whole = z.int().min(0);
const rowKey = z.string().max(512);
/** A position in the Raft log: an entry's index and term. */
const position = z.object({ index: whole, term: whole });
export type EntryPosition = z.infer<typeof position>;

/** How many other nodes could take over, and how many of the store's servers hold the log or are offline. */
const externalLog = z.object({ standbyCount: whole, replicaCount: whole, offlineCount: whole }).partial();
export type ExternalLog = z.infer<typeof externalLog>;
export const workStoreKinds = ['raft', 'nats'] as const;
export type WorkStoreKind = (typeof workStoreKinds)[number];

const group = z.object({
  /** The group id. It starts with the creation time, so the smaller id is the older group. */
  id: z.string().regex(/^[\w-]{1,64}$/),
  /** The ids of groups that were merged into this one. */
  absorbed: z.array(f.name).max(64),
  keepers: nodes,
  term: whole,
  leader: node.optional(),
  /** For display: the keepers' names in order, and the keepers that the leader cannot reach. */
  names: z.array(f.line).max(16).optional(),
  silent: nodes.optional(),
  /** Keepers that asked to shut down and may do so now. */
  released: nodes.optional(),
  /** Set in a group that exists only to merge its rows into another: the keepers of that group. */
  target: nodes.optional(),
  /** For each forced recovery: the abandoned group, and how much of its log the recovering node had. */
  recovered: z
    .array(z.object({ group: f.name, last: position }))
    .max(8)
    .optional(),
  /** Set if the log is in a work store. `keepers` then holds only the leader. */
  external: externalLog.optional(),
  /** Set while the service is stopped for a migration. */
  isMigrating: z.literal(true).optional(),
  /** The row that marks the latest erasure, for former keepers, which no longer get the log. */
  erasure: f.name.optional(),
});
export type KeeperGroup = z.infer<typeof group>;

export function nameOfKeeper(known: KeeperGroup | undefined, keeper: NodeId): string {
  return known?.names?.[known.keepers.indexOf(keeper)] ?? keeper.slice(-8);
}

/** Names a partition's log. Without it, a message is about the shared log. */
const log = f.name.optional();
const inTerm = { group: f.name, term: whole };
/** `restored` is present while a follower that has lost state waits to be readmitted. It identifies that restore. */
const followerReply = { ...inTerm, restored: f.name.optional() };

const raftMessageSchema = z.discriminatedUnion('kind', [
  /** Announces this node and the group that it knows. */
  z.object({
    kind: z.literal('here'),
    sinceMs: whole,
    name: f.line.optional(),
    zone: f.line.optional(),
    peers: nodes,
    group: group.optional(),
    wants: z.enum(['answer', 'group']).optional(),
    /** `never`: this node has opted out of being a keeper. `leaving`: it is shutting down. */
    intent: z.enum(['never', 'leaving']).optional(),
    /** This node follows the log in the work store, and could lead it. */
    isStandby: z.literal(true).optional(),
    /** The sender's release knows queues with partitions. */
    knowsPartitions: z.literal(true).optional(),
    /** The sender has not heard the leader of `group` since one of the two restarted. */
    isStale: z.boolean().optional(),
  }),
  /** RequestVote. `isTrial` marks a pre-vote, which stops a node that cannot win from disrupting the group. */
  z.object({ kind: z.literal('elect'), ...inTerm, last: position, isTrial: z.boolean() }),
  z.object({ kind: z.literal('vote'), ...inTerm, isTrial: z.boolean(), isGranted: z.boolean() }),
  /** AppendEntries. The payload lines are the entries that follow `after`. */
  z.object({
    kind: z.literal('append'),
    ...inTerm,
    after: position,
    committed: whole,
    /** The follower with this restore id may vote again once it has the entry at `index`. */
    readmit: z.object({ id: f.name, index: whole }).optional(),
  }),
  /** InstallSnapshot. The payload holds the rows from `from` up to `to`. An empty `to` marks the last chunk. */
  z.object({ kind: z.literal('copy'), ...inTerm, at: position, keepers: nodes, from: rowKey, to: rowKey }),
  z.object({ kind: z.literal('stored'), ...followerReply, index: whole, commitMs: whole.optional() }),
  /** A follower asks for the entries after `index`, or for a snapshot if `index` is absent. */
  z.object({ kind: z.literal('behind'), ...followerReply, index: whole.optional() }),
  z.object({ kind: z.literal('copied'), ...followerReply, at: position, to: rowKey }),
  /**
   * A chunk of rows that a younger group merges into `group`. `groups` lists the younger group's id, and the ids of
   * the groups that it has absorbed.
   */
  z.object({ kind: z.literal('adopt'), groups: z.array(f.name).max(64), group: f.name, to: rowKey }),
  z.object({ kind: z.literal('adopted'), group: f.name, to: rowKey }),
  /** An operator's order to the leader, which is repeated until `migration` reports an end. */
  z.object({ kind: z.literal('migrate'), to: z.enum(workStoreKinds) }),
  z.object({
    kind: z.literal('migration'),
    to: z.enum(workStoreKinds),
    state: z.enum(['running', 'done', 'refused']),
    problem: f.line.optional(),
  }),
  z.object({ kind: z.literal('hold'), files: z.array(f.sha256).max(4_096), agent: f.did }),
  z.object({ kind: z.literal('held'), file: f.sha256, problem: f.line.optional() }),
  /** Agents' requests to the leader and its responses, one per line. `gone` cancels a disconnected agent's requests. */
  z.object({ kind: z.literal('calls'), log, knowsPartitions: z.literal(true).optional() }),
  z.object({ kind: z.literal('answers'), log }),
  z.object({ kind: z.literal('gone'), agent: f.did, log }),
  /** The lines are defined in `protocol/queue/partitions/messages.ts`. */
  z.object({ kind: z.literal('partitions') }),
]);
export type RaftMessage = z.infer<typeof raftMessageSchema>;
export type RaftMessageOf<Kind extends RaftMessage['kind']> = Extract<RaftMessage, { kind: Kind }>;

export interface KeeperPacket {
  readonly word: RaftMessage;
  readonly lines: readonly string[];
}

/** Sends happen after all of the turn's writes are durable. A node sends to itself in the same way as to others. */
export type KeeperEffect =
  | Persist
  | StoreCall
  | ({ readonly type: 'send'; readonly to: NodeId } & KeeperPacket)
  /** Fetches a file that a row refers to. */
  | { readonly type: 'fetch-file'; readonly file: string };

/** The buffer in which the Raft components collect their effects. */
export class KeeperEffects {
  #list: KeeperEffect[] = [];

  add(effect: KeeperEffect): void {
    this.#list.push(effect);
  }

  send(to: NodeId, word: RaftMessage, lines: readonly string[] = []): void {
    this.#list.push({ type: 'send', to, word, lines });
  }

  persist(bucket: string, key: string, value: string | null): void {
    this.#list.push({ type: 'persist', bucket, key, value });
  }

  drain(): readonly KeeperEffect[] {
    const list = this.#list;
    this.#list = [];
    return list;
  }
}

/** Target packet size in characters. With one more task, at three bytes per character, a packet stays below 1 MiB. */
export const packetLength = 128 * 1024;

const mark = 'amp/1/keep';
const markBytes = utf8(`${mark}\n`);

export function isKeeperPacket(bytes: Uint8Array): boolean {
  return markBytes.every((byte, at) => bytes[at] === byte);
}

export function writeKeeperPacket({ word, lines }: KeeperPacket): Uint8Array {
  return utf8Lines([mark, JSON.stringify(word), ...lines]);
}

/** Decodes a packet. Returns `undefined` if it is malformed or has a message kind from a newer release. */
export function readKeeperPacket(bytes: Uint8Array): KeeperPacket | undefined {
  const [, head = '', ...lines] = readUtf8(bytes)?.split('\n') ?? [];
  const word = readLine(raftMessageSchema, head);
  return word === undefined ? undefined : { word, lines };
}

/** Parses one JSON line. Returns `undefined` if it is invalid or does not match the schema. */
export function readLine<Value>(schema: z.ZodType<Value>, line: string): Value | undefined {
  try {
    return compileIfHot(schema).safeParse(JSON.parse(line)).data;
  } catch {
    return undefined;
  }
}

/** Splits lines into batches that each fit in a packet. */
export function packLines(lines: readonly string[]): readonly (readonly string[])[] {
  const runs: string[][] = [];
  let length = Number.POSITIVE_INFINITY;
  for (const line of lines) {
    if (length + line.length > packetLength) {
      runs.push([]);
      length = 0;
    }
    runs.at(-1)!.push(line);
    length += line.length;
  }
  return runs;
}
