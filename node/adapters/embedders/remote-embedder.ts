import { createEmbeddingsClient, type EmbeddingsClientInit } from './embeddings-client.ts';
import { createPromisedEmbedder, type StoppableEmbedder } from './promised-embedder.ts';

/**
 * Ask the service once for its number of dimensions, then serve. Its space is `remote:<model>/<dimensions>`.
 * @throws AmpError AMP-1690 when the service does not answer.
 */
export async function openRemoteEmbedder(
  init: EmbeddingsClientInit,
  opening?: AbortSignal,
): Promise<StoppableEmbedder> {
  const client = createEmbeddingsClient(init);
  const [probe] = await client.embed(['ampmesh'], opening);
  const dimensions = probe!.length;
  return createPromisedEmbedder({
    space: `remote:${init.model}/${dimensions}`,
    dimensions,
    embedAll: (texts, signal) => client.embed(texts, signal),
  });
}
