/**
 * Embedders that do I/O: a remote service and a local sentence model, with the built-in one as the loud
 * fallback of both.
 *
 * @example
 * const embedder = await openEmbedder({ builtin: createBuiltinEmbedder(), clock, log }, {
 *   kind: 'remote', url: 'http://127.0.0.1:11434', model: 'nomic-embed-text',
 * });
 * embedder.start((event) => console.log(event.type));
 * embedder.embed('1', ['book travel to NYC']);
 */
export {
  type EmbedderChoice,
  type FallbackEmbedder,
  type FellBack,
  openEmbedder,
} from './open-embedder.ts';
export { openWordVectors } from './open-words.ts';
export { openRemoteEmbedder } from './remote-embedder.ts';
export { openSentenceEmbedder } from './sentence-embedder.ts';
export { isSentenceModelInstalled, loadSentenceModel } from './sentence-model.ts';
export { openTransformersEmbedder } from './transformers-embedder.ts';
