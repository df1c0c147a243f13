/** Two things that make a small packet dear in libp2p as it comes, and what is done about them. */
import type { ICryptoInterface } from '@chainsafe/libp2p-noise';
import { asCrypto, defaultCrypto } from '@chainsafe/libp2p-noise/crypto';
import type { Stream } from '@libp2p/interface';

/** Noise turns from WebAssembly to OpenSSL at 1,200 bytes, below one letter; making OpenSSL's cipher takes over 30 µs. */
const wasmBytesMax = 8 * 1024;
const cipherFor = (bytes: number) => (bytes < wasmBytesMax ? asCrypto : defaultCrypto);

export const noiseCrypto: ICryptoInterface = {
  ...defaultCrypto,
  chaCha20Poly1305Encrypt: (text, ...rest) =>
    cipherFor(text.byteLength).chaCha20Poly1305Encrypt(text, ...rest),
  chaCha20Poly1305Decrypt: (text, ...rest) =>
    cipherFor(text.byteLength).chaCha20Poly1305Decrypt(text, ...rest),
};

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
