/**
 * What nodes say to each other about kept rows. A packet is lines of text: a mark, one word as JSON, and the word's
 * lines, which a keeper stores as they come.
 */
import * as z from 'zod';
import type { NodeId } from '../brand.ts';
import { readUtf8, utf8 } from '../bytes.ts';
import { hastened } from '../decode.ts';
import { didPattern } from '../did.ts';
import type { Persist } from '../machine.ts';
import * as f from '../message-fields.ts';

const node = z.custom<NodeId>((value) => typeof value === 'string' && didPattern.test(value));
const nodes = z.array(node).max(16);
const whole = z.int().min(0);
const rowKey = z.string().max(512);
/** A place in the order of changes: the entry's number, and the term of the leader that made it. */
const position = z.object({ index: whole, term: whole });
export type EntryPosition = z.infer<typeof position>;

const group = z.object({
  /** Begins with the time of its founding: the smaller id is the older group. */
  id: z.string().regex(/^[\w-]{1,64}$/),
  /** Groups whose rows this one has taken over. */
  absorbed: z.array(f.name).max(64),
  keepers: nodes,
  term: whole,
  leader: node.optional(),
  /** For people: the keepers' names in their order, and those that the leader does not hear. */
  names: z.array(f.line).max(16).optional(),
  silent: nodes.optional(),
});
export type KeeperGroup = z.infer<typeof group>;

export function nameOfKeeper(known: KeeperGroup | undefined, keeper: NodeId): string {
  return known?.names?.[known.keepers.indexOf(keeper)] ?? keeper.slice(-8);
}

const inTerm = { group: f.name, term: whole };

const wordSchema = z.discriminatedUnion('kind', [
  /** "I am here, and this is the group that I know." */
  z.object({
    kind: z.literal('here'),
    sinceMs: whole,
    name: f.line.optional(),
    peers: nodes,
    group: group.optional(),
    wants: z.enum(['answer', 'group']).optional(),
  }),
  /** A trial vote binds nobody: a node that cannot win never disturbs the others. */
  z.object({ kind: z.literal('elect'), ...inTerm, last: position, isTrial: z.boolean() }),
  z.object({ kind: z.literal('vote'), ...inTerm, isTrial: z.boolean(), isGranted: z.boolean() }),
  /** Its lines are the entries that follow `after`. */
  z.object({ kind: z.literal('append'), ...inTerm, after: position, committed: whole }),
  /** Its line holds all rows from `from` up to `to`; an empty `to` is the end. */
  z.object({ kind: z.literal('copy'), ...inTerm, at: position, keepers: nodes, from: rowKey, to: rowKey }),
  z.object({ kind: z.literal('stored'), ...inTerm, index: whole }),
  /** Entries are wanted after `index`; without it, a copy of all rows. */
  z.object({ kind: z.literal('behind'), ...inTerm, index: whole.optional() }),
  z.object({ kind: z.literal('copied'), ...inTerm, at: position, to: rowKey }),
  /** A page of rows for `group`, from a younger one; `groups` are its id and those that it absorbed. */
  z.object({ kind: z.literal('adopt'), groups: z.array(f.name).max(64), group: f.name, to: rowKey }),
  z.object({ kind: z.literal('adopted'), group: f.name, to: rowKey }),
  z.object({ kind: z.literal('hold'), files: z.array(f.sha256).max(4_096), agent: f.did }),
  z.object({ kind: z.literal('held'), file: f.sha256, problem: f.line.optional() }),
  /** Requests of agents to the leader and its answers, one to a line; `gone` takes an agent's requests back. */
  z.object({ kind: z.literal('calls') }),
  z.object({ kind: z.literal('answers') }),
  z.object({ kind: z.literal('gone'), agent: f.did }),
]);
export type KeeperWord = z.infer<typeof wordSchema>;
export type KeeperWordOf<Kind extends KeeperWord['kind']> = Extract<KeeperWord, { kind: Kind }>;

export interface KeeperPacket {
  readonly word: KeeperWord;
  readonly lines: readonly string[];
}

/** Sends leave once all that the turn persists is on disk. A node sends to itself as to any other. */
export type KeeperEffect =
  | Persist
  | ({ readonly type: 'send'; readonly to: NodeId } & KeeperPacket)
  /** Get this file, which a row names. */
  | { readonly type: 'fetch-file'; readonly file: string };

/** Where the parts of the machine put their effects. */
export class KeeperEffects {
  #list: KeeperEffect[] = [];

  add(effect: KeeperEffect): void {
    this.#list.push(effect);
  }

  send(to: NodeId, word: KeeperWord, lines: readonly string[] = []): void {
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

/** A packet is filled up to so many characters: with one more task, and three bytes to each, it stays below 1 MiB. */
export const packetLength = 128 * 1024;

const mark = 'amp/1/keep';
const markBytes = utf8(`${mark}\n`);

export function isKeeperPacket(bytes: Uint8Array): boolean {
  return markBytes.every((byte, at) => bytes[at] === byte);
}

export function writeKeeperPacket({ word, lines }: KeeperPacket): Uint8Array {
  return utf8([mark, JSON.stringify(word), ...lines].join('\n'));
}

/** `undefined` for bytes that are none, or a word of a newer release. */
export function readKeeperPacket(bytes: Uint8Array): KeeperPacket | undefined {
  const [, head = '', ...lines] = readUtf8(bytes)?.split('\n') ?? [];
  const word = readLine(wordSchema, head);
  return word === undefined ? undefined : { word, lines };
}

/** `undefined` for a line that is no JSON of this form. */
export function readLine<Value>(schema: z.ZodType<Value>, line: string): Value | undefined {
  try {
    return hastened(schema).safeParse(JSON.parse(line)).data;
  } catch {
    return undefined;
  }
}

/** Lines in runs that each fit a packet. */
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
