/**
 * A name that is deployed or has an audience belongs to its provider. The caller's node applies this, so no client
 * sends work to a personal machine that has taken somebody else's name.
 */
import type { CapabilityRecord } from '../../../discovery/capability-record.ts';
import type { GossipIndex } from '../../../discovery/gossip/gossip-index.ts';
import { discoveryLimits } from '../../../discovery/limits.ts';
import {
  composeSearchAnswer,
  queryDefaults,
  type SearchAnswer,
  type SearchQuery,
} from '../../../discovery/query.ts';
import type { Did } from '../../../protocol/brand.ts';
import { CompactMap } from '../../../protocol/collections/compact-map.ts';
import type { JsonObject } from '../../../protocol/json.ts';
import { modelOfferSchema } from '../../../protocol/models/shared-models.ts';
import { deployHostPrefix, modelsTag } from '../../../protocol/own-marks.ts';
import {
  decide,
  type Resource,
  readAudienceTags,
  restrictedTag,
  toAudienceTags,
} from '../../../protocol/privacy/index.ts';
import type { PeerCore } from '../core/index.ts';
import type { LocalAgent, PresenceModule } from '../presence/index.ts';
import type { TokenService } from '../tokens/index.ts';
import { isWithinReach } from './server-records.ts';

export interface ReservedNamesComponents {
  readonly core: PeerCore;
  readonly presence: Pick<PresenceModule, 'registry'>;
  readonly tokens: TokenService;
}

type Named = Pick<Resource, 'kind' | 'name'>;
type Reservation = Named & { readonly node: string; readonly seenAt: number };

const bucket = 'reserved-names-1';
const dayMs = 86_400_000;
/** A name stays reserved while its provider restarts, or is away for a while. */
const reservedMs = 7 * dayMs;
const reservationsMax = 10_000;
const tagsMax = 32;
const skillTag = 'skill:';

const keyOf = ({ kind, name }: Named) => `${kind} ${name.replace(/:latest$/, '')}`;

export class ReservedNames {
  readonly #parts: ReservedNamesComponents;
  readonly #index: GossipIndex;
  readonly #reserved = new CompactMap<string, Reservation>();
  #deployHosts: readonly string[] = [];
  /** Set when a capability has changed. */
  isOutdated = true;

  constructor(parts: ReservedNamesComponents, index: GossipIndex) {
    this.#parts = parts;
    this.#index = index;
    for (const { key, value } of parts.core.store.scan(bucket, '', '', Number.MAX_SAFE_INTEGER)) {
      this.#reserved.set(key, JSON.parse(value as string));
    }
  }

  /** Renews and expires reservations. A mesh without personal machines keeps none. */
  sweep(): void {
    const { core, presence, tokens } = this.#parts;
    if (!tokens.people.hasPersonal) return;
    this.isOutdated = false;

    for (const [key, { node, seenAt }] of [...this.#reserved]) {
      const mayHold = tokens.admissions.admits(node) && !core.servers.has(node);
      if (core.clock.nowMs() - seenAt < reservedMs && mayHold) continue;
      this.#reserved.delete(key);
      core.turn.persist(bucket, key, null);
    }

    const hosts = presence.registry.list().filter(({ name }) => name?.startsWith(deployHostPrefix));
    this.#deployHosts = hosts
      .map(({ node }) => node)
      .filter((node) => tokens.identities.mayMachine(node, 'store'));
    this.#observe([...this.#index.records()].map(({ body }) => body));

    for (const { agent, node } of presence.registry.list()) {
      if (core.instances.find(agent) !== undefined && tokens.identities.mayMachine(node, 'store')) {
        this.#reserve(node, this.#listAgentNames(agent));
      }
    }
  }

  list(): readonly Resource[] {
    this.sweep();
    return [...this.#reserved.values()].map((reservation) => this.#toResource(reservation));
  }

  /** Whether this node's callers may use `node` for this name. A person's own machines always serve that person. */
  admits(node: string, named: Named): boolean {
    if (this.#parts.core.servers.separates(node)) return false;
    return !this.#isOtherPersons(node) || this.#mayServe(node, named);
  }

  /** An agent with one reserved name gets no work at all, because a task or a tool call can reach any of its skills. */
  admitsAgent(agent: string, node: string): boolean {
    const { core } = this.#parts;
    if (core.servers.separates(node)) {
      return this.#index.recordsOf(agent).some(({ body }) => isWithinReach(core, body));
    }
    return !this.#isOtherPersons(node) || this.findTakenName(agent, node) === undefined;
  }

  /** A name of this agent or of its skills that belongs to somebody else. */
  findTakenName(agent: string, node: string): Named | undefined {
    const names = this.#index.recordsOf(agent).flatMap(({ body }) => this.#listNames(body));
    return [...names, ...this.#listAgentNames(agent)].find(
      (reserved) => reserved.kind !== 'model' && !this.#mayServe(node, reserved),
    );
  }

  /** Returns the query to run, and a function that removes from its answer the providers that are not admitted. */
  screen(query: SearchQuery): readonly [SearchQuery, (answer: SearchAnswer) => SearchAnswer] {
    if (!this.#parts.tokens.people.hasPersonal) return [query, (answer) => answer];

    const { limit = queryDefaults.limit } = query;
    const filter = ({ skills, provenance }: SearchAnswer) => {
      // With the DHT index, a search is the only way to learn of other nodes' records.
      this.#observe(skills.flatMap(({ hits }) => hits.map(({ record }) => record)));
      const admitted = skills.map((part) => {
        const hits = part.hits.filter(({ record }) => this.admitsRecord(record)).slice(0, limit);
        return { ...part, hits, isCovered: part.isCovered && hits.length > 0 };
      });
      return composeSearchAnswer(admitted, provenance);
    };
    return [{ ...query, limit: Math.max(limit, discoveryLimits.hitsMax) }, filter];
  }

  admitsRecord(record: CapabilityRecord): boolean {
    const node = this.#nodeOf(record);
    const { core } = this.#parts;
    if (core.servers.separates(node)) return isWithinReach(core, { ...record, node });
    if (!this.#isOtherPersons(node)) return true;
    return (
      this.admitsAgent(record.agent, node) &&
      this.#listNames(record).every((name) => this.#mayServe(node, name))
    );
  }

  #isOtherPersons(node: string): boolean {
    const { core, tokens } = this.#parts;
    const person = tokens.people.ownerOfPersonal(node);
    return person !== undefined && person !== tokens.people.ownerOfPersonal(core.self);
  }

  #mayServe(node: string, named: Named): boolean {
    if (this.isOutdated) this.sweep();
    const reservation = this.#reserved.get(keyOf(named));
    const resource = reservation === undefined ? named : this.#toResource(reservation);
    return decide(this.#parts.tokens.identities.ofMachine(node), 'serve', resource).isAllowed;
  }

  #toResource({ kind, name, node }: Reservation): Resource {
    return { kind, name, isReserved: true, owner: this.#parts.tokens.identities.ofMachine(node) };
  }

  #observe(records: readonly CapabilityRecord[]): void {
    const reserving = records
      .filter((record) => this.#reserves(record))
      .sort((a, b) => a.createdAt - b.createdAt);
    for (const record of reserving) this.#reserve(this.#nodeOf(record), this.#listNames(record));
  }

  /** The first provider gets a name, and a trusted machine takes it from a personal one. */
  #reserve(node: string, names: readonly Named[]): void {
    const { core, tokens } = this.#parts;
    const seenAt = core.clock.nowMs();
    const isTrusted = (machine: string) => tokens.identities.mayMachine(machine, 'store');

    for (const named of tokens.admissions.admits(node) ? names : []) {
      if (!this.#mayServe(node, named)) continue;

      const known = this.#reserved.get(keyOf(named));
      const isCurrent = known && seenAt - known.seenAt < dayMs && isTrusted(known.node) === isTrusted(node);
      const isFull = known === undefined && this.#reserved.size >= reservationsMax && !isTrusted(node);
      if (isCurrent || isFull) continue;

      const reservation = { ...named, node, seenAt };
      this.#reserved.set(keyOf(named), reservation);
      core.turn.persist(bucket, keyOf(named), JSON.stringify(reservation));
    }
  }

  /** A record does not tell whether it is deployed, so every skill on a host of deployments counts. */
  #reserves(record: CapabilityRecord): boolean {
    const { tags = [] } = record;
    if (this.#parts.core.servers.has(this.#nodeOf(record))) return false;
    if (tags.includes(restrictedTag) || readAudienceTags(tags).audience !== undefined) return true;
    return tags.some((tag) => tag.startsWith(skillTag)) && this.#deployHosts.includes(this.#nodeOf(record));
  }

  #nodeOf({ agent, node }: CapabilityRecord): string {
    return this.#parts.presence.registry.locate(agent as Did)?.node ?? node;
  }

  #listNames({ agent, tags = [], input }: CapabilityRecord): readonly Named[] {
    if (tags.includes(modelsTag)) {
      return (
        modelOfferSchema.safeParse(input).data?.models.map(({ name }) => ({ kind: 'model', name })) ?? []
      );
    }

    const skills = tags.filter((tag) => tag.startsWith(skillTag));
    const names = skills.map((tag): Named => ({ kind: 'skill', name: tag.slice(skillTag.length) }));
    return [...names, ...this.#listAgentNames(agent)];
  }

  /** An instance also answers to the name of its identity. */
  #listAgentNames(agent: string): readonly Named[] {
    const { core, presence } = this.#parts;
    const names = [presence.registry.locate(agent as Did)?.name, core.instances.find(agent)?.name];
    return names.flatMap((name) => (name === undefined ? [] : { kind: 'agent', name }));
  }
}

/** Adds the audience of an agent's part to its record. That reserves its names, and keeps it out of other people's teams. */
export function withAudienceTags({ link }: LocalAgent, claim: JsonObject): JsonObject {
  const audience = link?.access?.part?.audience;
  const { tags = [] } = claim;
  if (audience === undefined || !Array.isArray(tags) || readAudienceTags(tags.map(String)).audience) {
    return claim;
  }

  const named = toAudienceTags(audience);
  // A long audience is not announced, but the record still says that it has an audience.
  const all = [...new Set([...tags, ...(named.length > 0 ? named : [restrictedTag])])];
  // The rule holds without the tags too.
  return all.length > tagsMax ? claim : { ...claim, tags: all };
}
