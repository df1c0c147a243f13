/** The graph view's internal entity types, and the types of its query results. */
import type { Did } from '../../protocol/brand.ts';
import type { FrameMark } from '../frames/grammar-index.ts';
import type {
  AttestationBody,
  EntityBody,
  RelationBody,
  ResolutionBody,
  RetractionBody,
} from './graph-entry.ts';

export type EntityStatus =
  | 'hypothesis'
  | 'fact'
  | 'disputed'
  | 'contested'
  | 'retracted'
  /** The entity was dropped because its author equivocated, but others attested or certified it. */
  | 'author-forked'
  /** For questions, needs, goals, requirements and gaps. */
  | 'open'
  | 'closed'
  /** For threads. */
  | 'active'
  | 'waiting'
  | 'settled';

export interface WrittenEntity<Body> {
  readonly author: Did;
  readonly key: string;
  readonly body: Body;
  readonly mark: FrameMark;
  /** Set if the text is erasable; see `texts/`. */
  readonly seal?: string | undefined;
}

export interface EntityNode extends WrittenEntity<EntityBody> {
  status: EntityStatus;
  retraction: WrittenEntity<RetractionBody> | undefined;
  /** Present only with the status `author-forked`. */
  readonly cutOff?: CutOff;
  /** The text was deleted before a crash, and `body` is only its stub. */
  readonly isTextLost?: true;
}

/** An entity's attestations, by author. They may arrive before the entity. */
export type Attestations = ReadonlyMap<string, WrittenEntity<AttestationBody>>;

export interface Relation extends WrittenEntity<RelationBody> {
  readonly isRetracted: boolean;
}

export interface ClaimConflict {
  /** Derived from the conflicting claims, so it is the same on every replica. */
  readonly id: string;
  readonly kind: 'exclusive-values' | 'contradicts' | 'opposite';
  /** Ids of the entities, sorted. All stay listed, retracted ones too. */
  readonly sides: readonly string[];
  /** `sides` omits some retracted claims. The query `conflicts` lists them all. */
  readonly isCut?: true;
  readonly status: 'open' | 'resolved';
  readonly resolution:
    | { readonly by: 'retraction' }
    | { readonly by: 'vote'; readonly keep: string; readonly voters: readonly Did[] }
    | undefined;
}

/** An entity as queries return it. */
export interface FoundEntity {
  /** The lasting DID of the author, if that is an instance of a deployed or autoscaled agent. */
  readonly identity?: Did;
  readonly id: string;
  readonly author: Did;
  readonly body: EntityBody;
  readonly status: EntityStatus;
  /** The creation time that the author states, capped at the frame's timestamp. */
  readonly at: number;
  /** When the claim's text is erased, in Unix ms. */
  readonly expiresAt?: number;
  readonly support: number;
  readonly dispute: number;
  /** A human-readable description of what it still needs to become a fact. */
  readonly lacks?: string;
  readonly conflicts: readonly string[];
  readonly isAuthorForked: boolean;
  readonly provenance: FrameMark;
  readonly attestations: readonly {
    readonly author: Did;
    readonly stance: string;
    readonly epoch: string;
    readonly seq: number;
  }[];
  readonly retraction?: { readonly reason: string | undefined };
  /** The certificate that makes it a fact. */
  readonly certificate?: string;
  /** The content that was dropped because its author equivocated. */
  readonly cutOff?: CutOff;
}

/** An entity whose content or status changed; `status` undefined when it is gone. */
export interface GraphChange {
  readonly id: string;
  readonly before: EntityStatus | undefined;
  readonly status: EntityStatus | undefined;
  /** True if the entity's text has changed. */
  readonly isRewritten?: true;
}

export type Resolution = WrittenEntity<ResolutionBody>;

export function entityId(author: Did, key: string): string {
  return `${author}/${key.slice(2)}`;
}

/** The author and key of the entry that holds an entity. */
export function entryOfEntity(id: string): { readonly author: Did; readonly key: string } {
  const slash = id.indexOf('/');
  return { author: id.slice(0, Math.max(0, slash)) as Did, key: `e/${id.slice(slash + 1)}` };
}

/** Whether the entity is live: neither retracted nor dropped because its author equivocated. */
export function isLive(node: EntityNode): boolean {
  return node.retraction === undefined && node.cutOff === undefined;
}

/** Returns an entry's creation time, capped at its frame's timestamp. */
export function createdAt(body: { readonly at?: number }, mark: FrameMark): number {
  return Math.min(body.at ?? mark.at, mark.at);
}

/** One version of a dropped entity that others attested or certified. */
export interface CutOffContent {
  /** The digest of the attested content; see `contentDigest`. */
  readonly content: string;
  readonly attestedBy: readonly Did[];
  readonly certificate?: string;
  /** The authors that quote this content. Empty if the content is lost. */
  readonly quotedBy: readonly Did[];
}

export interface CutOff {
  readonly reason: 'author-forked';
  /** Sorted with certified versions first, then by number of attesters, then by digest. The first is displayed. */
  readonly contents: readonly CutOffContent[];
}
