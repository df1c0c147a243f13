/**
 * Read and write permissions (scopes) within a space's knowledge graph. The owners state them in the membership record.
 * A write outside its author's scope stays in the author's log but appears in no view. All replicas agree regardless of
 * arrival order, because they use only the latest record. A record that revokes a permission lists the log heads up to
 * which it applied, so an author cannot keep writing by citing an older version.
 *
 * Each entry belongs to one or more blocks: `entity/<id>` (the author-chosen part of the id), `type/<entity type>`,
 * `thread/<thread>`, `trace/<location>`, `shared/<name>` or `document/<name>`. A scope lists block prefixes, for
 * example `entity/` for all entities. An empty prefix is not allowed.
 */
import type { Did } from '../../protocol/brand.ts';
import type { EntryChange } from '../replica/replica-types.ts';
import { readCut } from './membership.ts';

export interface AgentScope {
  /** The block prefixes that the agent may write. If absent, it may write everything. */
  readonly write?: readonly string[];
  readonly read?: readonly string[];
}

/** A write permission that was revoked. The author's entries up to `heads` stay valid. */
export interface EarlierScope {
  readonly agent: Did;
  /** The block prefixes that the author could write. If absent, it could write everything. */
  readonly write?: readonly string[];
  /** `<epoch>:<seq>` of the last frame of each epoch that the owner's node had when it wrote the record. */
  readonly heads: readonly string[];
}

/** An entry, with its position in its author's log once it is written. */
export type JudgedEntry = Pick<EntryChange, 'key' | 'value'> & { readonly mark?: ChainPlace };
type ChainPlace = Pick<EntryChange['mark'], 'epoch' | 'seq'>;

export interface Scopes {
  /** True if the space has no scopes, so that every member may read and write everything. */
  readonly isOpen: boolean;
  mayWrite(author: Did, entry: JudgedEntry): boolean;
  /** Whether the entry is valid only under a permission that has since been revoked. */
  standsByEarlier(author: Did, entry: JudgedEntry): boolean;
  /** Whether the agent may read all that is in one of these blocks. */
  mayRead(agent: Did, blocks: readonly string[]): boolean;
  /** Whether the agent may read everything, which it needs in order to replicate raw frames. */
  mayReadAll(agent: Did): boolean;
}

export function createScopes(
  stated: Readonly<Record<string, AgentScope>> | undefined,
  earlier: readonly EarlierScope[] = [],
): Scopes {
  const before = earlier.map(({ agent, write, heads }) => ({ agent, write, upTo: readHeads(heads) }));
  const scopeOf = (agent: Did): AgentScope =>
    stated === undefined ? {} : (stated[agent] ?? stated['*'] ?? {});
  const isWithin = (prefixes: readonly string[] | undefined, blocks: readonly string[]): boolean =>
    prefixes === undefined || blocks.some((block) => prefixes.some((prefix) => block.startsWith(prefix)));
  const mayNow = (author: Did, { key, value }: JudgedEntry): boolean => {
    const { write } = scopeOf(author);
    return write === undefined || isFree(key) || isWithin(write, blocksOf(key, value));
  };
  const mightThen = (author: Did, { key, value, mark }: JudgedEntry): boolean =>
    mark !== undefined &&
    before.some(
      ({ agent, write, upTo }) =>
        agent === author &&
        (upTo.get(mark.epoch) ?? -1) >= mark.seq &&
        (write === undefined || isWithin(write, blocksOf(key, value))),
    );
  return {
    isOpen: stated === undefined,
    mayWrite: (author, entry) => mayNow(author, entry) || mightThen(author, entry),
    standsByEarlier: (author, entry) => !mayNow(author, entry) && mightThen(author, entry),
    mayRead: (agent, blocks) => isWithin(scopeOf(agent).read, blocks),
    mayReadAll: (agent) => scopeOf(agent).read === undefined,
  };
}

function readHeads(heads: readonly string[]): ReadonlyMap<string, number> {
  return new Map(heads.map(readCut).flatMap((cut) => (cut === undefined ? [] : [[cut.epoch, cut.seq]])));
}

/** Retractions of one's own entries, votes on conflicts, an instance's proof and a compaction's notes are always allowed. */
function isFree(key: string): boolean {
  return /^[xvit]\//.test(key) || key === 'empty';
}

/** Returns the permission blocks of an entry, or none for an unknown kind of key. */
export function blocksOf(key: string, value: unknown): readonly string[] {
  const rest = key.slice(2);
  switch (key.slice(0, 2)) {
    case 'e/':
      return entityBlocks(rest, value);
    case 'a/':
    case 'q/':
      return [`entity/${ownPart(rest)}`];
    case 'r/': {
      const { from } = (value ?? {}) as { readonly from?: unknown };
      return typeof from === 'string' ? [`entity/${ownPart(from)}`] : [];
    }
    case 'd/':
      return [`trace/${afterSlash(rest)}`];
    case 'c/':
      return [`shared/${afterSlash(rest)}`];
    case 'y/':
      return [`document/${rest.slice(0, Math.max(0, rest.indexOf('/')))}`];
    default:
      return [];
  }
}

/** Returns the permission blocks of an entity, given the author-chosen part of its id. */
export function entityBlocks(id: string, body: unknown): readonly string[] {
  const { type, thread } = (body ?? {}) as { readonly type?: unknown; readonly thread?: unknown };
  return [
    `entity/${id}`,
    ...(typeof type === 'string' ? [`type/${type}`] : []),
    ...(typeof thread === 'string' ? [`thread/${ownPart(thread)}`] : []),
    ...(type === 'thread' ? [`thread/${id}`] : []),
  ];
}

/** Returns the `<id>` part of `<did>/<id>`. */
export function ownPart(entity: string): string {
  return entity.startsWith('did:') ? afterSlash(entity) : entity;
}

function afterSlash(text: string): string {
  return text.slice(text.indexOf('/') + 1);
}
