/**
 * The proof that an agent is an instance of a lasting identity. The owner signs a grant that lists issuers, such as the passes
 * of a deployment, and an issuer signs the instance's DID. So a host needs neither the owner nor its key.
 */
import { sha256 } from '@noble/hashes/sha2.js';
import * as z from 'zod';
import type { Did } from '../brand.ts';
import { toBase64Url, utf8 } from '../bytes.ts';
import * as f from '../message-fields.ts';
import { toolsTag } from '../own-marks.ts';
import { signingBytes } from '../signing/canonical.ts';
import type { SignatureClaim } from '../signing/signing.ts';
import { encodeDid } from './did.ts';

const signature = z.string().max(86);
const domains = { grant: 'amp/1/instance-grant', instance: 'amp/1/instance' } as const;

export const grantSchema = z.object({
  mesh: f.name,
  owner: f.did,
  /** Empty for the default environment. */
  environment: z.string().max(64),
  deployment: f.name,
  /** A grant with a higher serial replaces this one, and ends the instances of the issuers that it lacks. */
  serial: z.int().min(0),
  /** @see digestIssuer */
  issuers: z.array(z.string().max(20)).max(100),
  sig: signature,
});

/** A proof without `instance` only spreads the grant. */
export const instanceProofSchema = z.object({
  grant: grantSchema,
  instance: z.object({ name: f.name, issuer: f.did, sig: signature }).optional(),
});

export type Grant = z.infer<typeof grantSchema>;
export type InstanceProof = z.infer<typeof instanceProofSchema>;

interface Signer {
  readonly did: string;
  sign(bytes: Uint8Array): Promise<Uint8Array>;
}

/** The name of the capability that carries an agent's own proof. */
export const instanceCapability = 'amp:instance';

/** The entry of an instance's log that holds its proof. A node that joins later gets no capability record of it. */
export const instanceProofKey = 'i/proof';
export const isProofCapability = (name: string | undefined) => name?.startsWith(instanceCapability) === true;

/** 120 bits of the hash, so that a hundred issuers fit into a capability record. */
export const digestIssuer = (did: string) => toBase64Url(sha256(utf8(did))).slice(0, 20);

/** The key that all versions of a grant share. */
export const scopeOf = ({ owner, environment, deployment }: Grant) =>
  JSON.stringify([owner, environment, deployment]);

/** The lasting DID of the agent with this name. It is a hash, so nobody has its private key. */
export function deriveIdentity(grant: Grant, name: string): Did {
  return encodeDid(sha256(utf8(`amp/1/identity\n${scopeOf(grant)}\n${name}`)));
}

export async function signGrant(owner: Signer, terms: Omit<Grant, 'owner' | 'sig'>): Promise<Grant> {
  const draft = { ...terms, owner: owner.did };
  return { ...draft, sig: toBase64Url(await owner.sign(signingBytes(domains.grant, draft))) };
}

export async function signInstance(
  issuer: Signer,
  grant: Grant,
  name: string,
  did: string,
): Promise<InstanceProof> {
  const sig = toBase64Url(await issuer.sign(instanceBytes(grant, name, did)));
  return { grant, instance: { name, issuer: issuer.did, sig } };
}

/** The signatures that must hold if the agent `did` shows this proof. */
export function listSignatures({ grant, instance }: InstanceProof, did: string): SignatureClaim[] {
  const ofOwner = { signer: grant.owner as Did, bytes: signingBytes(domains.grant, grant), sig: grant.sig };
  if (instance === undefined) return [ofOwner];

  const bytes = instanceBytes(grant, instance.name, did);
  return [ofOwner, { signer: instance.issuer as Did, bytes, sig: instance.sig }];
}

/** The proof as a capability. With the tag of tools, it is neither listed nor matched. */
export function describeProof(proof: InstanceProof) {
  const capability = proof.instance ? instanceCapability : `${instanceCapability}:${proof.grant.deployment}`;
  return { capability, text: 'Instance', tags: [toolsTag, 'instance'], input: proof };
}

function instanceBytes(grant: Grant, name: string, agent: string): Uint8Array {
  return signingBytes(domains.instance, { mesh: grant.mesh, identity: deriveIdentity(grant, name), agent });
}
