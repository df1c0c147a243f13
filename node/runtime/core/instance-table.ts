/**
 * Which agents are instances of a lasting identity, from their verified proofs. It is stored, because claims and ratings
 * outlive the instances that they name.
 */
import type { Did } from '../../../protocol/brand.ts';
import {
  deriveIdentity,
  digestIssuer,
  type Grant,
  instanceProofSchema,
  listSignatures,
  scopeOf,
} from '../../../protocol/identity/instance-proof.ts';
import type { Clock, Keys, Store } from '../../../protocol/ports.ts';
import { checkSignature } from '../../../protocol/signing/signing.ts';
import type { Turn } from './turn.ts';

export interface InstanceRow {
  readonly identity: Did;
  /** The name of the identity. */
  readonly name: string;
  readonly scope: string;
  readonly issuer: string;
  /** When this node last saw the instance's proof. */
  readonly atMs: number;
  /** When this node learned that the instance's issuer was dismissed. */
  readonly endedAtMs?: number;
}

interface GrantRow extends Pick<Grant, 'serial' | 'issuers'> {
  readonly atMs: number;
}

interface InstanceTableComponents {
  readonly mesh: string;
  readonly clock: Clock;
  readonly keys: Keys;
  readonly store: Store;
  readonly turn: Turn;
}

const buckets = { instances: 'instance', grants: 'instance-grant' } as const;
/** Of each bucket. The row that was seen longest ago makes room, unless it belongs to an author of the graph. */
const rowsMax = 20_000;

export const readInstances = (store: Pick<Store, 'scan'>) => readRows<InstanceRow>(store, buckets.instances);

export class InstanceTable {
  readonly #parts: InstanceTableComponents;
  readonly #instances: Map<string, InstanceRow>;
  readonly #grants: Map<string, GrantRow>;
  readonly #proofs = new WeakMap<InstanceRow, object>();
  readonly #authors = new Set<string>();
  /** Called when an agent becomes an instance, or stops being one. */
  onChange: ((agent: Did) => void) | undefined;

  constructor(parts: InstanceTableComponents) {
    this.#parts = parts;
    this.#instances = readInstances(parts.store);
    this.#grants = readRows(parts.store, buckets.grants);
  }

  /** All instances, including instances that have ended. */
  get all(): ReadonlyMap<string, InstanceRow> {
    return this.#instances;
  }

  /** The row of an agent that is an instance now, or was one at `atMs`. */
  find(agent: string, atMs = Infinity): InstanceRow | undefined {
    const row = this.#instances.get(agent);
    return row?.endedAtMs === undefined || atMs < row.endedAtMs ? row : undefined;
  }

  /** The proof of an instance, if this node has seen it since its start. */
  proofOf(agent: string): object | undefined {
    return this.#proofs.get(this.#instances.get(agent)!);
  }

  /** The DID under which an agent counts: its lasting identity, or else its own. */
  identityOf(agent: string, atMs?: number): Did {
    return this.find(agent, atMs)?.identity ?? (agent as Did);
  }

  /** Whether `agent` is now an instance of the identity to which `other` belongs or belonged. */
  mayActFor(agent: string, other: string): boolean {
    const identity = this.find(agent)?.identity;
    return identity !== undefined && identity === this.#instances.get(other)?.identity;
  }

  /** Takes a proof from a record that `agent` has signed. Returns false if it is invalid or outdated. */
  admit(agent: Did, given: unknown): boolean {
    return this.#admit(agent, given, false);
  }

  /**
   * Takes a proof from the log of `agent`. If its issuer was dismissed at an unknown time, the instance cannot act for
   * its identity, but later instances still replace its claims.
   */
  admitAuthor(agent: Did, given: unknown): void {
    if (this.#instances.has(agent) || this.#admit(agent, given, true)) this.#authors.add(agent);
  }

  #admit(agent: Did, given: unknown, mayHaveEnded: boolean): boolean {
    const { mesh, keys, clock } = this.#parts;
    const proof = instanceProofSchema.safeParse(given).data;
    if (proof?.grant.mesh !== mesh) return false;
    if (!listSignatures(proof, agent).every((claim) => checkSignature(keys, claim))) return false;

    const { grant, instance } = proof;
    const { issuers } = this.#admitGrant(grant);
    if (instance === undefined) return true;

    const issuer = digestIssuer(instance.issuer);
    const hasEnded = !issuers.includes(issuer);
    const isExcused = () => mayHaveEnded && grant.issuers.includes(issuer);
    if (hasEnded && !isExcused()) return false;

    const identity = deriveIdentity(grant, instance.name);
    const isNews = this.identityOf(agent) !== identity;
    const row = {
      identity,
      name: [instance.name, grant.environment].filter(Boolean).join('~'),
      scope: scopeOf(grant),
      issuer,
      atMs: clock.nowMs(),
      ...(hasEnded && { endedAtMs: 0 }),
    };
    this.#proofs.set(row, proof);
    this.#save(buckets.instances, this.#instances, agent, row);
    if (isNews) this.onChange?.(agent);
    return true;
  }

  /** Returns the newest grant of its scope. */
  #admitGrant(grant: Grant): GrantRow {
    const scope = scopeOf(grant);
    const atMs = this.#parts.clock.nowMs();
    const known = this.#grants.get(scope);
    const latestGrant = known !== undefined && known.serial >= grant.serial ? known : grant;
    const { serial, issuers } = latestGrant;
    const newest = { serial, issuers, atMs };
    this.#save(buckets.grants, this.#grants, scope, newest);
    if (known === undefined || known.serial === serial) return newest;

    for (const [agent, row] of [...this.#instances]) {
      if (row.scope !== scope || row.endedAtMs !== undefined || issuers.includes(row.issuer)) continue;
      this.#save(buckets.instances, this.#instances, agent, { ...row, endedAtMs: atMs });
      this.onChange?.(agent as Did);
    }
    return newest;
  }

  #save<Row>(bucket: string, rows: Map<string, Row>, key: string, row: Row): void {
    rows.delete(key);
    rows.set(key, row);
    this.#parts.turn.persist(bucket, key, JSON.stringify(row));
    if (rows.size <= rowsMax + this.#authors.size) return;

    const oldest = rows.keys().find((key) => !this.#authors.has(key))!;
    rows.delete(oldest);
    this.#parts.turn.persist(bucket, oldest, null);
  }
}

function readRows<Row extends { readonly atMs: number }>(
  store: Pick<Store, 'scan'>,
  bucket: string,
): Map<string, Row> {
  const rows = store
    .scan(bucket, '', '', Number.MAX_SAFE_INTEGER)
    .map(({ key, value }) => [key, JSON.parse(value as string) as Row] as const);
  return new Map(rows.sort(([, a], [, b]) => a.atMs - b.atMs));
}
