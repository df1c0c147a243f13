/** One embedder shared by all simulated peers, so that each text is embedded and quantised only once. */
import type { VectorSource } from '../../discovery/vector-source.ts';
import { createBuiltinVectorSource } from '../../node/runtime/discovery/index.ts';
import { BoundedMap } from '../../protocol/collections/bounded.ts';

/** The number of cached texts, about 100 MB of vectors. The oldest is evicted first. */
const textsMax = 50_000;

/** One embedder is shared by the whole process, because building its tables takes longer than a small run. */
let builtIn: VectorSource | undefined;

function findBuiltIn(): VectorSource {
  builtIn ??= createBuiltinVectorSource();
  return builtIn;
}

export function createSharedVectors(source: VectorSource = findBuiltIn()): VectorSource {
  const vectors = new BoundedMap<string, Float32Array>(textsMax);
  const bytes = new WeakMap<Float32Array, Int8Array>();

  return {
    space: source.space,
    dimensions: source.dimensions,
    embed(text) {
      const known = vectors.get(text);
      if (known !== undefined) return known;
      const vector = source.embed(text);
      vectors.set(text, vector);
      return vector;
    },
    quantize(vector) {
      const known = bytes.get(vector);
      if (known !== undefined) return known;
      const quantized = source.quantize(vector);
      bytes.set(vector, quantized);
      return quantized;
    },
  };
}
