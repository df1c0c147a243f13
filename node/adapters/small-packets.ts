/** What makes a small packet dear in libp2p as it comes, and what is done about it. */
import { type ICryptoInterface, noise } from '@chainsafe/libp2p-noise';
import { asCrypto, defaultCrypto } from '@chainsafe/libp2p-noise/crypto';
import type { MessageStream, Stream } from '@libp2p/interface';

/** Noise turns from WebAssembly to OpenSSL at 1,200 bytes, below one letter; making OpenSSL's cipher takes over 30 µs. */
const wasmBytesMax = 8 * 1024;
const cipherFor = (bytes: number) => (bytes < wasmBytesMax ? asCrypto : defaultCrypto);

const noiseCrypto: ICryptoInterface = {
  ...defaultCrypto,
  chaCha20Poly1305Encrypt: (text, ...rest) =>
    cipherFor(text.byteLength).chaCha20Poly1305Encrypt(text, ...rest),
  chaCha20Poly1305Decrypt: (text, ...rest) =>
    cipherFor(text.byteLength).chaCha20Poly1305Decrypt(text, ...rest),
};

/** Insides of a stream that noise encrypts. */
interface Decoded {
  readonly decoder?: { lengthDecoder(bytes: { readonly length: number }): number };
}

/** Noise, without the error that it makes, throws and catches at the end of each packet. */
export const leanNoise: ReturnType<typeof noise> = (components) => {
  const encrypter = noise({ crypto: noiseCrypto })(components);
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
