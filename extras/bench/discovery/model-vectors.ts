/** Vectors of an embedding model for benchmarks. */
import { quantizeDense } from '../../../discovery/embed/index.ts';
import {
  isSentenceModelInstalled,
  openSentenceEmbedder,
  sentenceModels,
} from '../../../node/adapters/embedders/index.ts';

const chosenKind = () => (process.env.AMPMESH_EMBEDDER === 'multilingual' ? 'multilingual' : 'auto');
export const chosenModel = () => sentenceModels[chosenKind()];

/** Returns a quantized vector for each text, or `undefined` if a node would run without an embedding model. */
export async function embedByModel(
  texts: readonly string[],
  progress?: (line: string) => void,
): Promise<ReadonlyMap<string, Int8Array> | undefined> {
  if (process.env.AMPMESH_EMBEDDER === 'builtin' || !isSentenceModelInstalled()) return undefined;
  const distinct = [...new Set(texts)];
  const embedder = await openSentenceEmbedder({ kind: chosenKind() });
  progress?.(`Embedding ${distinct.length} texts with ${embedder.space}.`);
  const vectors = await embedder.embedAll(distinct).finally(embedder.stop);
  return new Map(distinct.map((text, at) => [text, quantizeDense(vectors[at]!)]));
}
