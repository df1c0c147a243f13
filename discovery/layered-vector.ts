/** The vector of a capability with all the layers that this reader can have of it (`embed/layers.ts`). */
import { type CapabilityRecord, capabilityText } from './capability-record.ts';
import { addSentence, sentenceDimensions, sentenceSpace, wordsSpace } from './embed/index.ts';
import { type AnnexRecord, readVector } from './vector-annex.ts';
import type { VectorSource } from './vector-source.ts';

export function embedLayers(vectors: VectorSource, text: string, sentence: Int8Array | undefined): Int8Array {
  const words = vectors.embed(text);
  const isLayered = vectors.space === wordsSpace && sentence?.length === sentenceDimensions;
  return isLayered ? addSentence(words, sentence) : vectors.quantize(words);
}

export function embedRecord(
  vectors: VectorSource,
  record: CapabilityRecord,
  annex: AnnexRecord | undefined,
): Int8Array {
  return embedLayers(
    vectors,
    capabilityText(record),
    annex?.space === sentenceSpace ? readVector(annex.vector) : undefined,
  );
}
