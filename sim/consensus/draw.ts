/** Seeded choices for the adversary and the network. The seeds that find planted bugs depend on this very start. */
import { RandomStream } from '../clock/random.ts';

export function createDraw(seed: number): RandomStream {
  // Small seeds start alike: spread them first (Knuth's multiplicative hash).
  const stream = RandomStream.fromUnmixedSeed(Math.imul(seed + 1, 0x9e3779b1));
  for (let i = 0; i < 4; i++) stream.uint32();
  return stream;
}
