/** An agent's own Ed25519 key, by WebCrypto: the same in Node and in a browser. */
import type { Did } from '../../protocol/brand.ts';
import { fromBase64Url, toBase64Url } from '../../protocol/bytes.ts';
import { AmpError } from '../../protocol/errors.ts';
import { encodeDid } from '../../protocol/identity/did.ts';

export interface AgentKey {
  readonly did: Did;
  /** Returns the 64-byte Ed25519 signature. */
  sign(bytes: Uint8Array): Promise<Uint8Array>;
  /** Exports the key pair as text. Store it in a file that only its owner can read. */
  export(): Promise<string>;
}

const algorithm = 'Ed25519';

export async function createAgentKey(): Promise<AgentKey> {
  const pair = (await crypto.subtle.generateKey(algorithm, true, ['sign', 'verify'])) as CryptoKeyPair;
  return wrap(pair.privateKey, new Uint8Array(await crypto.subtle.exportKey('raw', pair.publicKey)));
}

/**
 * Reads a key written by {@link AgentKey.export}.
 * @throws AmpError AMP-1103 if the text is not a key.
 */
export async function readAgentKey(text: string): Promise<AgentKey> {
  const [publicText, privateText] = text.trim().split('.');
  const publicKey = fromBase64Url(publicText ?? '');
  const privateBytes = fromBase64Url(privateText ?? '');
  if (publicKey?.length !== 32 || privateBytes === undefined) {
    throw new AmpError('AMP-1103', 'The text is not an agent key.');
  }
  const privateKey = await crypto.subtle.importKey('pkcs8', privateBytes as BufferSource, algorithm, true, [
    'sign',
  ]);
  return wrap(privateKey, publicKey);
}

function wrap(privateKey: CryptoKey, publicKey: Uint8Array): AgentKey {
  // In Node.js, sign synchronously: WebCrypto's round trip to the thread pool costs more than the signature.
  const inNode = globalThis.process?.getBuiltinModule?.('node:crypto');
  const key = inNode?.KeyObject.from(privateKey);
  return {
    did: encodeDid(publicKey),
    sign: async (bytes) =>
      inNode && key
        ? new Uint8Array(inNode.sign(null, bytes, key))
        : new Uint8Array(await crypto.subtle.sign(algorithm, privateKey, bytes as BufferSource)),
    async export() {
      const pkcs8 = new Uint8Array(await crypto.subtle.exportKey('pkcs8', privateKey));
      return `${toBase64Url(publicKey)}.${toBase64Url(pkcs8)}`;
    },
  };
}
