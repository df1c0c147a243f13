/**
 * Keeps the swarm key's ciphers within their first WebAssembly memory, which all connections of a process share.
 * Upstream never frees a cipher. Once the memory has grown, nearly every packet grows it again, until it throws at 64 MiB.
 */
import { preSharedKey } from '@libp2p/pnet';
import { toHex, utf8 } from '../../../protocol/bytes.ts';

interface Cipher {
  update(input: Uint8Array, output?: Uint8Array): Uint8Array;
  finalize(): void;
}

/** The memory has 640 KiB. Each open connection takes 128 bytes of it, and the piece that is being encrypted the rest. */
const pieceBytes = 16 * 1024;

/** libp2p's connection protector for a swarm key, with the same wire format. */
export function protectWithSwarmKey(key: Uint8Array): ReturnType<typeof preSharedKey> {
  return () => {
    const protector = preSharedKey({ psk: swarmKeyText(key) })();
    const protect = protector.protect.bind(protector);

    protector.protect = async (connection, options) => {
      const box = await protect(connection, options);
      const ciphers = box as unknown as Record<'inboundXor' | 'outboundXor', Cipher>;
      for (const direction of ['inboundXor', 'outboundXor'] as const) {
        const cipher = encryptInPieces(ciphers[direction], direction === 'inboundXor');
        ciphers[direction] = cipher;
        if (connection.status === 'open') {
          connection.addEventListener('close', cipher.finalize, { once: true });
        } else {
          cipher.finalize();
        }
      }
      return box;
    };
    return protector;
  };
}

/** Nothing else reads a socket's chunks, so they are decrypted in place. A sender may still need its own bytes. */
function encryptInPieces(cipher: Cipher, isInPlace: boolean): Cipher {
  let isFreed = false;
  return {
    update(input) {
      // A closed connection may still emit buffered bytes, but its place in the memory may belong to another one.
      if (isFreed) return new Uint8Array();

      const output = isInPlace ? input : new Uint8Array(input.length);
      for (let at = 0; at < output.length; at += pieceBytes) {
        cipher.update(input.subarray(at, at + pieceBytes), output.subarray(at, at + pieceBytes));
      }
      return output;
    },
    finalize() {
      isFreed = true;
      cipher.finalize();
    },
  };
}

/** Encodes a swarm key in the standard libp2p PSK file format. */
function swarmKeyText(key: Uint8Array): Uint8Array {
  return utf8(`/key/swarm/psk/1.0.0/\n/base16/\n${toHex(key)}`);
}
