/** Which authors of a local copy are instances of one agent, by the proofs in their logs. */
import type { AgentOwner, EntryChange } from '../../crdt/index.ts';
import type { Did } from '../../protocol/brand.ts';
import {
  deriveIdentity,
  digestIssuer,
  type Grant,
  instanceProofKey,
  instanceProofSchema,
  listSignatures,
  scopeOf,
} from '../../protocol/identity/instance-proof.ts';
import type { CheckSignature } from './checker.ts';

export function createCopyInstances(mesh: string, isSigned: CheckSignature) {
  const instances = new Map<
    Did,
    { readonly identity: Did; readonly scope: string; readonly issuer: string }
  >();
  /** The newest grant of each scope. */
  const grants = new Map<string, Grant>();

  return {
    isNews: ({ author, key }: EntryChange) => key === instanceProofKey && !instances.has(author),

    /** An invalid proof leaves its author an agent of its own. */
    async admit({ author, value }: EntryChange): Promise<void> {
      const proof = instanceProofSchema.safeParse(value).data;
      if (proof?.instance === undefined || proof.grant.mesh !== mesh) return;

      const { grant, instance } = proof;
      const issuer = digestIssuer(instance.issuer);
      const verdicts = await Promise.all(listSignatures(proof, author).map(isSigned));
      if (!verdicts.every(Boolean) || !grant.issuers.includes(issuer)) return;

      const scope = scopeOf(grant);
      if (grant.serial > (grants.get(scope)?.serial ?? -1)) grants.set(scope, grant);
      instances.set(author, { identity: deriveIdentity(grant, instance.name), scope, issuer });
    },

    find(author: Did): AgentOwner['instance'] {
      const known = instances.get(author);
      if (known === undefined) return undefined;

      const { identity, scope, issuer } = known;
      return grants.get(scope)!.issuers.includes(issuer) ? { identity } : { identity, endedAtMs: 0 };
    },
  };
}
