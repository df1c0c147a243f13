/**
 * A pass is a secret that a deployer gives to the owners of hosts. With it, a host proves that the deployer has admitted it,
 * and decrypts secrets. The deployer derives each pass from its own key, so it stores none.
 */
import {
  createCipheriv,
  createDecipheriv,
  createPrivateKey,
  createPublicKey,
  hash,
  hkdfSync,
  randomBytes,
  sign,
  verify,
} from 'node:crypto';
import * as z from 'zod';
import type { AgentKey } from '../../../client/connection/index.ts';
import { toBase64Url, utf8 } from '../../../protocol/bytes.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { decodeDid, didPattern, encodeDid } from '../../../protocol/identity/did.ts';

export type Secrets = Readonly<Record<string, string>>;
type Signer = Pick<AgentKey, 'did' | 'sign'>;

export interface Pass extends Signer {
  readonly seed: string;
  seal(secrets: Secrets): string;
  /** @throws Error if the text was not sealed with this pass */
  open(sealed: string): Secrets;
}

/** Shows that an agent acts for the holder of a pass, or for the deployer. It is useless to any other agent. */
export const proofSchema = z.object({ did: z.string().max(64), sig: z.string().max(128) });
export type Proof = z.infer<typeof proofSchema>;

const linkSchema = z.object({
  mesh: z.string(),
  deployer: z.string().regex(didPattern),
  /** The deployer's own name for itself. */
  from: z.string().max(64),
  seed: z.string().regex(/^[0-9a-f]{64}$/),
  /** The serial of the plan that has the pass. */
  serial: z.int().min(0),
});
export type PassLink = z.infer<typeof linkSchema>;

/** What precedes the 32 bytes of an Ed25519 key in PKCS #8. @see RFC 8410, section 10.3 */
const pkcs8Prefix = '302e020100300506032b657004220420';
const ivBytes = 12;
const tagBytes = 16;
const linkPrefix = 'ampmesh:deploy#';

export function openPass(seed: string): Pass {
  const derive = (use: string) => Buffer.from(hkdfSync('sha256', Buffer.from(seed, 'hex'), '', use, 32));
  const der = Buffer.concat([Buffer.from(pkcs8Prefix, 'hex'), derive('sign')]);
  const key = createPrivateKey({ key: der, format: 'der', type: 'pkcs8' });
  return {
    seed,
    did: encodeDid(Buffer.from(key.export({ format: 'jwk' }).x!, 'base64url')),
    sign: async (bytes) => sign(null, bytes, key),
    seal(secrets) {
      const iv = randomBytes(ivBytes);
      const cipher = createCipheriv('aes-256-gcm', derive('seal'), iv);
      const body = [cipher.update(JSON.stringify(secrets)), cipher.final()];
      return Buffer.concat([iv, cipher.getAuthTag(), ...body]).toString('base64url');
    },
    open(sealed) {
      const bytes = Buffer.from(sealed, 'base64url');
      const cipher = createDecipheriv('aes-256-gcm', derive('seal'), bytes.subarray(0, ivBytes), {
        authTagLength: tagBytes,
      }).setAuthTag(bytes.subarray(ivBytes, ivBytes + tagBytes));
      return JSON.parse(
        String(Buffer.concat([cipher.update(bytes.subarray(ivBytes + tagBytes)), cipher.final()])),
      );
    },
  };
}

/** A value that only the holder of `key` can compute. Ed25519 signatures are deterministic, and this one is never shown. */
export async function deriveSecret(key: Signer, purpose: string): Promise<string> {
  return hash('sha256', await key.sign(utf8(`amp/1/deploy-secret\n${purpose}`)));
}

export async function derivePass(key: Signer, nonce: string): Promise<Pass> {
  return openPass(await deriveSecret(key, `pass ${nonce}`));
}

export function isSignedBy(did: string, bytes: Uint8Array, sig: unknown): boolean {
  const x = decodeDid(did);
  if (x === undefined || typeof sig !== 'string') return false;
  const key = createPublicKey({ key: { kty: 'OKP', crv: 'Ed25519', x: toBase64Url(x) }, format: 'jwk' });
  return verify(null, bytes, key, Buffer.from(sig, 'base64url'));
}

const proofBytes = (mesh: string, agent: string) => utf8(`amp/1/deploy-proof\n${mesh} ${agent}`);

export async function createProof(signer: Signer, mesh: string, agent: string): Promise<Proof> {
  return { did: signer.did, sig: toBase64Url(await signer.sign(proofBytes(mesh, agent))) };
}

export function isProofFor({ did, sig }: Proof, mesh: string, agent: string): boolean {
  return isSignedBy(did, proofBytes(mesh, agent), sig);
}

export function writePassLink(link: PassLink): string {
  return `${linkPrefix}${toBase64Url(utf8(JSON.stringify(link)))}`;
}

/** Finds the link in a text. @throws AmpError AMP-1502 */
export function readPassLink(text: string): PassLink {
  try {
    const [, data] = new RegExp(`${linkPrefix}([\\w-]+)`).exec(text)!;
    return linkSchema.parse(JSON.parse(String(Buffer.from(data!, 'base64url'))));
  } catch {
    // The cause could quote the secret.
    const todo = 'Copy all of the link that "ampmesh deploy invite" prints, and put it in quotes.';
    throw new AmpError('AMP-1502', `This is not a complete link (${linkPrefix}…).`, {}, undefined, todo);
  }
}
