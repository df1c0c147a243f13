/**
 * The subset of WebCrypto that agents use. Randomness comes from the seed, and signing uses the simulation's keys, so
 * that simulated nodes can verify signatures. Hashes and encryption are real.
 */
import { createCipheriv, createDecipheriv, hash } from 'node:crypto';
import { toHex } from '../../protocol/bytes.ts';
import { decodeDid, encodeDid } from '../../protocol/identity/did.ts';
import type { Keys } from '../../protocol/ports.ts';
import type { RandomStream } from '../clock/random.ts';
import type { Loop } from './event-loop.ts';

/** An AES key, or the public part of a signing key. The simulation holds the private part. */
interface Key {
  readonly bytes: Uint8Array;
}

interface Cipher {
  readonly iv: Uint8Array;
}

type Source = ArrayBuffer | ArrayBufferView;

const tagBytes = 16;
const keyBytes = 32;

/** @param random the stream of the program that runs */
export function createCrypto(loop: Loop, keys: Keys, random: () => RandomStream) {
  const subtle = {
    digest: (name: string, data: Source) => copy(hash(name, view(data), 'buffer')),
    generateKey() {
      const key = { bytes: decodeDid(keys.create()) };
      return { privateKey: key, publicKey: key };
    },
    exportKey: (_format: string, key: Key) => copy(key.bytes),
    importKey(_format: string, data: Source): Key {
      if (data.byteLength === keyBytes) return { bytes: view(copy(view(data))) };
      throw new TypeError('a simulated agent cannot use a real key; make one with `createAgentKey()`');
    },
    sign: (_name: string, key: Key, data: Source) => copy(keys.sign(encodeDid(key.bytes), view(data))),
    verify: (_name: string, key: Key, signature: Source, data: Source) =>
      keys.verify(encodeDid(key.bytes), view(data), view(signature)),
    encrypt({ iv }: Cipher, key: Key, data: Source) {
      const cipher = createCipheriv('aes-256-gcm', key.bytes, iv);
      return copy(Buffer.concat([cipher.update(view(data)), cipher.final(), cipher.getAuthTag()]));
    },
    decrypt({ iv }: Cipher, key: Key, data: Source) {
      const cipher = createDecipheriv('aes-256-gcm', key.bytes, iv).setAuthTag(
        view(data).subarray(-tagBytes),
      );
      return copy(Buffer.concat([cipher.update(view(data).subarray(0, -tagBytes)), cipher.final()]));
    },
  };
  const promising = Object.entries(subtle).map(([name, call]) => [
    name,
    (...given: unknown[]) => loop.settle(() => Reflect.apply(call, undefined, given)),
  ]);
  return {
    subtle: Object.fromEntries(promising),
    getRandomValues(into: ArrayBufferView) {
      view(into).set(random().bytes(into.byteLength));
      return into;
    },
    randomUUID: () => toHex(random().bytes(15)).replace(/(.{8})(.{4})(.{3})(.{3})/, '$1-$2-4$3-8$4-'),
  };
}

function view(source: Source): Uint8Array {
  if (!ArrayBuffer.isView(source)) return new Uint8Array(source);
  return new Uint8Array(source.buffer, source.byteOffset, source.byteLength);
}

function copy(bytes: Uint8Array): ArrayBuffer {
  return new Uint8Array(bytes).buffer;
}
