/** What makes a small packet dear in libp2p as it comes, and what is done about it. */
import { type ICryptoInterface, noise } from '@chainsafe/libp2p-noise';
import { defaultCrypto } from '@chainsafe/libp2p-noise/crypto';
import type { MessageStream, Stream } from '@libp2p/interface';
import { findSodium } from './sodium.ts';

const tagBytes = 16;

/** Noise's own cipher is slow WebAssembly up to 1,200 bytes, and beyond takes over 30 µs to set up OpenSSL for each packet. */
export function createNoiseCrypto(): ICryptoInterface {
  const sodium = findSodium();
  if (sodium === undefined) return defaultCrypto;
  return {
    ...defaultCrypto,
    chaCha20Poly1305Encrypt(text, nonce, associated, key) {
      const sealed = Buffer.allocUnsafe(text.byteLength + tagBytes);
      sodium.crypto_aead_chacha20poly1305_ietf_encrypt(sealed, text.subarray(), associated, null, nonce, key);
      return sealed;
    },
    chaCha20Poly1305Decrypt(sealed, nonce, associated, key, into) {
      const text = into ?? new Uint8Array(sealed.byteLength - tagBytes);
      sodium.crypto_aead_chacha20poly1305_ietf_decrypt(text, null, sealed.subarray(), associated, nonce, key);
      return text;
    },
  };
}

/** Insides of a stream that noise encrypts. */
interface Decoded {
  readonly decoder?: { lengthDecoder(bytes: { readonly length: number }): number };
}

/** Noise, without the error that it makes, throws and catches at the end of each packet. */
export const leanNoise: ReturnType<typeof noise> = (components) => {
  const encrypter = noise({ crypto: createNoiseCrypto() })(components);
  for (const way of ['secureInbound', 'secureOutbound'] as const) {
    const secure = encrypter[way].bind(encrypter);
    encrypter[way] = async (stream, options) => {
      const secured = await secure(stream, options);
      spareErrors(secured.connection);
      return secured;
    };
  }
  return encrypter;
};

function spareErrors({ decoder }: MessageStream & Decoded): void {
  if (decoder === undefined) return;
  const readLength = decoder.lengthDecoder;
  // With less than the two bytes of a length, any length makes it wait for more.
  decoder.lengthDecoder = (bytes) => (bytes.length < 2 ? 0 : readLength(bytes));
}

/** Insides of a yamux stream. */
interface Windowed {
  readonly recvWindow: number;
  readonly recvWindowCapacity: number;
  sendWindowUpdate(): void;
}

/** Yamux answers each frame that it reads with a window update. This open stream sends one per eighth of its window. */
export function spareWindowUpdates(stream: Stream & Partial<Windowed>): void {
  const update = stream.sendWindowUpdate?.bind(stream);
  if (update === undefined) return;
  stream.sendWindowUpdate = () => {
    if ((stream.recvWindowCapacity ?? 0) <= (stream.recvWindow ?? 0) * 0.875) update();
  };
}
