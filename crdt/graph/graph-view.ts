/**
 * The knowledge graph of a space, as a deterministic, incrementally updated view of all authors' entries. Statuses and
 * conflicts depend only on the current entries, never on their arrival order or the clock.
 */
import type { Did } from '../../protocol/brand.ts';
import { compareText } from '../../protocol/bytes.ts';
import { toCanonicalJson } from '../../protocol/canonical.ts';
import type { EntryChange } from '../replica/replica-types.ts';
import { canClose, isClosed } from './closing.ts';
import { ConflictIndex } from './conflicts.ts';
import { type AgentOwner, type CertifiedClaim, ExternalFacts } from './external-facts.ts';
import { ForkTracker, type Quotable } from './fork-tracker.ts';
import {
  type ClaimConflict,
  createdAt,
  type EntityLinks,
  type EntityNode,
  type EntityStatus,
  entityId,
  type FoundEntity,
  type GraphChange,
  type WrittenEntity,
} from './graph-entity.ts';
import {
  type AttestationBody,
  type EntityBody,
  type RelationBody,
  type RetractionBody,
  readAttestation,
  readEntity,
  readRelation,
  readResolution,
  readRetraction,
} from './graph-entry.ts';
import { describeMissingSupport } from './missing-support.ts';
import {
  type CountedAttestation,
  defaultPolicy,
  type FactVerdict,
  judgeClaim,
  type Policy,
  type PolicyFacts,
} from './policy.ts';

export interface GraphComponents {
  /**
   * Text similarity from 0 to 1, identical on every node. Without it, conflicts of opposite polarity are not detected.
   */
  readonly similarity?: (a: string, b: string) => number;
  /** Lower-case hexadecimal digest of a text; binds attestations to content. */
  readonly digest?: (text: string) => string;
}

interface Before {
  readonly status: EntityStatus;
  readonly text: string;
}

const claimTypes: ReadonlySet<string> = new Set(['fact', 'hypothesis', 'solution', 'intention', 'message']);
export class GraphView {
  readonly nodes = new Map<string, EntityNode>();
  readonly around = new Map<string, EntityLinks>();
  readonly conflicts: ConflictIndex;
  /** An index of the rare entity types, so that listing needs and gaps takes no full scan. */
  readonly listed = new Map<string, Set<string>>();
  private readonly written = new Map<string, WrittenEntity<RelationBody> | WrittenEntity<AttestationBody>>();
  private readonly retractions = new Map<string, WrittenEntity<RetractionBody>>();
  private readonly world = new ExternalFacts();
  private readonly forks: ForkTracker;
  private readonly components: GraphComponents;
  private policyNow: Policy;
  private dirty = new Set<string>();

  constructor(components: GraphComponents = {}, policy: Policy = defaultPolicy) {
    this.components = components;
    this.policyNow = policy;
    this.forks = new ForkTracker(this.world, (body) => this.digestOf(body));
    this.conflicts = new ConflictIndex(this, components.similarity);
  }

  get policy(): Policy {
    return this.policyNow;
  }

  get policyFacts(): PolicyFacts {
    return this.world;
  }

  /** Applies the changes from a `view-changed` effect. Returns each changed entity once, sorted by id. */
  apply(changes: readonly EntryChange[]): GraphChange[] {
    const before = new Map<string, Before | undefined>();
    for (const change of changes) this.applyEntry(change, before);
    return this.settle(before);
  }

  /** Updates agents' owners, and re-evaluates everything that has attestations or votes. */
  learnOwners(owners: readonly AgentOwner[]): GraphChange[] {
    if (owners.filter((one) => this.world.learnOwner(one)).length === 0) return [];
    for (const id of this.around.keys()) this.touchClaim(id);
    for (const conflict of this.listConflicts()) for (const id of conflict.sides) this.dirty.add(id);
    return this.settle(new Map());
  }

  /** Adds decision certificates, and re-evaluates their claims and any conflicting ones. */
  learnCertified(claims: readonly CertifiedClaim[]): GraphChange[] {
    for (const claim of claims) if (this.world.learnCertified(claim)) this.touchClaim(claim.entity);
    return this.settle(new Map());
  }

  /** Returns and clears the attested or certified entities that a fork is dropping. */
  drainQuotable(): readonly Quotable[] {
    return this.forks.drainQuotable();
  }

  /** Sets a new policy and re-evaluates all entities. */
  rejudge(policy: Policy = this.policyNow): GraphChange[] {
    this.policyNow = policy;
    this.conflicts.rebuild();
    for (const id of this.nodes.keys()) this.dirty.add(id);
    return this.settle(new Map());
  }

  /**
   * Marks an author as having equivocated. Its earlier writes stay and are flagged; see `cut-off.ts` for later ones.
   */
  markForked(author: Did): GraphChange[] {
    if (!this.forks.add(author)) return [];
    const isOwn = (id: string) => id.startsWith(`${author}/`);
    for (const ids of [this.around.keys(), this.forks.quoted(), this.world.certifiedEntities()])
      for (const id of ids) if (isOwn(id)) this.dirty.add(id);
    return this.settle(new Map());
  }

  private applyEntry(change: EntryChange, before: Map<string, Before | undefined>): undefined {
    switch (change.key.slice(0, 2)) {
      case 'e/':
        return this.applyEntity(change, before);
      case 'r/':
        return this.applyRelation(change);
      case 'a/':
        return this.applyAttestation(change);
      case 'x/':
        return this.applyRetraction(change);
      case 'v/': {
        const body = readResolution(change.value);
        for (const id of this.conflicts.vote(change.author, change.key, body && { ...change, body }))
          this.dirty.add(id);
        return;
      }
      case 'q/':
        for (const id of this.forks.recordQuote(change)) this.dirty.add(id);
        return;
      default:
        return;
    }
  }

  private applyEntity(change: EntryChange, before: Map<string, Before | undefined>): undefined {
    const id = entityId(change.author, change.key);
    const old = this.nodes.get(id);
    if (!before.has(id)) before.set(id, old && { status: old.status, text: old.body.text });
    if (old !== undefined) {
      this.listed.get(old.body.type)?.delete(id);
      if (old.cutOff === undefined) for (const other of this.conflicts.remove(id, old)) this.dirty.add(other);
    }
    this.dirty.add(id);
    const body = readEntity(change.value);
    if (old !== undefined && old.cutOff === undefined && this.forks.has(change.author))
      this.forks.offer(id, old.body, body, this.around.get(id));
    if (body === undefined) {
      this.nodes.delete(id);
      return;
    }
    const { author, key, mark } = change;
    const retraction = this.retractions.size === 0 ? undefined : this.retractions.get(`${author}/${key}`);
    const node: EntityNode = { author, key, body, mark, status: 'hypothesis', retraction };
    this.nodes.set(id, node);
    if (!claimTypes.has(body.type)) this.list(body.type).add(id);
    for (const other of this.conflicts.add(id, node)) this.dirty.add(other);
  }

  private digestOf(body: EntityBody): string {
    const { digest } = this.components;
    return digest === undefined ? '' : contentDigest({ body }, digest);
  }

  private list(type: string): Set<string> {
    let ids = this.listed.get(type);
    if (ids === undefined) {
      ids = new Set();
      this.listed.set(type, ids);
    }
    return ids;
  }

  private applyRelation(change: EntryChange): undefined {
    const place = `${change.author}/${change.key}`;
    this.unlinkRelation(place);
    this.written.delete(place);
    const body = readRelation(change.value);
    if (body === undefined) return;
    this.written.set(place, { author: change.author, key: change.key, body, mark: change.mark });
    this.linkRelation(place);
  }

  /** Adds a relation to the adjacency index, unless it is retracted. */
  private linkRelation(place: string): undefined {
    const relation = this.written.get(place) as WrittenEntity<RelationBody> | undefined;
    if (relation === undefined || this.retractions.has(place)) return;
    this.aroundOf(relation.body.from).from.set(place, relation);
    this.aroundOf(relation.body.to).to.set(place, relation);
    this.touchRelation(relation.body);
  }

  private unlinkRelation(place: string): undefined {
    const relation = this.written.get(place) as WrittenEntity<RelationBody> | undefined;
    if (relation === undefined) return;
    this.around.get(relation.body.from)?.from.delete(place);
    this.around.get(relation.body.to)?.to.delete(place);
    this.touchRelation(relation.body);
  }

  private touchRelation({ kind, from, to }: RelationBody): undefined {
    this.dirty.add(from);
    this.dirty.add(to);
    if (kind === 'contradicts') for (const id of this.conflicts.contradict(from, to)) this.dirty.add(id);
  }

  private applyAttestation(change: EntryChange): undefined {
    const place = `${change.author}/${change.key}`;
    const old = this.written.get(place) as WrittenEntity<AttestationBody> | undefined;
    if (old !== undefined) {
      this.aroundOf(old.body.target).attestations.delete(change.author);
      this.touchClaim(old.body.target);
      this.written.delete(place);
    }
    const body = readAttestation(change.value);
    // The key names the target, so each author has at most one attestation per entity.
    if (body === undefined || change.key !== `a/${body.target}`) return;
    const attestation = { author: change.author, key: change.key, body, mark: change.mark };
    this.written.set(place, attestation);
    this.aroundOf(body.target).attestations.set(change.author, attestation);
    this.touchClaim(body.target);
  }

  /** Marks a claim and all conflicting claims for re-evaluation. */
  private touchClaim(id: string): undefined {
    this.dirty.add(id);
    const node = this.nodes.get(id);
    if (node !== undefined) for (const other of this.conflicts.touch(id, node)) this.dirty.add(other);
  }

  private applyRetraction(change: EntryChange): undefined {
    const key = change.key.slice(2);
    const place = `${change.author}/${key}`;
    const body = readRetraction(change.value);
    const retraction =
      body === undefined ? undefined : { author: change.author, key, body, mark: change.mark };
    if (retraction === undefined) this.retractions.delete(place);
    else this.retractions.set(place, retraction);
    if (key.startsWith('r/')) {
      this.unlinkRelation(place);
      this.linkRelation(place);
    }
    if (!key.startsWith('e/')) return;
    const id = entityId(change.author, key);
    const node = this.nodes.get(id);
    this.dirty.add(id);
    if (node === undefined) return;
    node.retraction = retraction;
    for (const other of this.conflicts.touch(id, node)) this.dirty.add(other);
    for (const { body: relation } of this.around.get(id)?.from.values() ?? []) this.dirty.add(relation.to);
  }

  private aroundOf(id: string): EntityLinks {
    let around = this.around.get(id);
    if (around === undefined) {
      around = { attestations: new Map(), from: new Map(), to: new Map() };
      this.around.set(id, around);
    }
    return around;
  }

  /** Re-evaluates the marked entities. A status depends on another entity's status only through a conflict. */
  private settle(before: Map<string, Before | undefined>): GraphChange[] {
    const touched = this.dirty;
    this.dirty = new Set();
    const changes: GraphChange[] = [];
    for (const id of touched) {
      const known = this.nodes.get(id);
      const isWritten = before.has(id);
      const old = isWritten ? before.get(id)?.status : known?.status;
      const oldText = isWritten ? before.get(id)?.text : known?.body.text;
      const node = known === undefined || known.cutOff !== undefined ? this.settleCutOff(id, known) : known;
      if (node !== undefined && node.cutOff === undefined) node.status = this.statusOf(id, node);
      const isRewritten = oldText !== undefined && node !== undefined && oldText !== node.body.text;
      if (!isWritten && !isRewritten && old === node?.status) continue;
      const change = { id, before: old, status: node?.status };
      changes.push(isRewritten ? { ...change, isRewritten } : change);
    }
    return changes.length > 1 ? changes.sort((a, b) => compareText(a.id, b.id)) : changes;
  }

  /** Creates, updates or removes the placeholder for a forked author's dropped entity. */
  private settleCutOff(id: string, known: EntityNode | undefined): EntityNode | undefined {
    const made = this.forks.makeCutOff(id, this.around.get(id));
    if (known === undefined && made === undefined) return undefined;
    if (known !== undefined) this.listed.get(known.body.type)?.delete(id);
    if (made === undefined) {
      this.nodes.delete(id);
      return undefined;
    }
    this.nodes.set(id, made);
    if (!claimTypes.has(made.body.type)) this.list(made.body.type).add(id);
    return made;
  }

  private statusOf(id: string, node: EntityNode): EntityStatus {
    if (node.retraction !== undefined || this.conflicts.isReplaced(node)) return 'retracted';
    const { type } = node.body;
    if (type === 'thread') return node.body.state ?? 'active';
    const around = this.around.get(id);
    if (canClose(type)) return isClosed(type, around, this.nodes) ? 'closed' : 'open';
    if (around === undefined && !this.conflicts.has(id)) {
      if (this.policyNow.quorum.min > 0 && !this.world.isCertified(id)) return 'hypothesis';
    }
    const { outcome } = this.judge(id, node);
    return outcome === 'fact' && this.conflicts.isContested(id) ? 'contested' : outcome;
  }

  /** Evaluates a claim under the policy, ignoring conflicts. */
  judge(id: string, node: EntityNode): FactVerdict {
    const around = this.around.get(id);
    const attestations = around === undefined ? [] : this.countable(node, around);
    const content = this.world.isCertified(id) ? this.contentOf(node) : undefined;
    return judgeClaim(this.policyNow, this.world, { id, author: node.author, content }, attestations);
  }

  private contentOf(node: EntityNode): string | undefined {
    return this.components.digest === undefined ? undefined : this.digestOf(node.body);
  }

  /** Returns the attestations that apply to the entity's current content, sorted by author. */
  private countable(node: EntityNode, around: EntityLinks): CountedAttestation[] {
    const digest = this.contentOf(node);
    const list: CountedAttestation[] = [];
    for (const { author, body } of around.attestations.values()) {
      if (body.content !== undefined && digest !== undefined && body.content !== digest) continue;
      const { stance, confidence = 1, model, evidence = [] } = body;
      list.push({ author, stance, confidence, model, evidence });
    }
    return list.sort((a, b) => compareText(a.author, b.author));
  }

  /** An entity with its provenance, or `undefined`. */
  find(id: string): FoundEntity | undefined {
    const node = this.nodes.get(id);
    if (node === undefined) return undefined;
    const { support, dispute } = this.judge(id, node);
    const lacks = describeMissingSupport(this.policyNow, node.status, { support, dispute });
    const certificate = this.world.isCertified(id)
      ? this.world.certificateOf(id, this.contentOf(node))
      : undefined;
    const attestations = [...(this.around.get(id)?.attestations.values() ?? [])]
      .map(({ author, body, mark }) => ({ author, stance: body.stance, epoch: mark.epoch, seq: mark.seq }))
      .sort((a, b) => compareText(a.author, b.author));
    return {
      id,
      author: node.author,
      body: node.body,
      status: node.status,
      at: createdAt(node.body, node.mark),
      support,
      dispute,
      ...(lacks === undefined ? {} : { lacks }),
      conflicts: node.cutOff === undefined ? this.conflicts.of(id) : [],
      isAuthorForked: this.forks.has(node.author),
      provenance: node.mark,
      attestations,
      ...(node.retraction === undefined ? {} : { retraction: { reason: node.retraction.body.reason } }),
      ...(certificate === undefined ? {} : { certificate }),
      ...(node.cutOff === undefined ? {} : { cutOff: node.cutOff }),
    };
  }

  /** Open and resolved conflicts, by id. */
  listConflicts(): ClaimConflict[] {
    return this.conflicts.list();
  }

  /** Serializes the whole graph canonically, so that tests can compare views. */
  viewText(): string {
    const lines = [...this.nodes.keys()].sort(compareText).map((id) => toCanonicalJson(this.find(id)));
    return [...lines, ...this.listConflicts().map((conflict) => toCanonicalJson(conflict))].join('\n');
  }
}

/** Returns the digest of an entity's content, to which attestations are bound. */
export function contentDigest(node: { readonly body: object }, digest: (text: string) => string): string {
  return digest(toCanonicalJson(node.body));
}
