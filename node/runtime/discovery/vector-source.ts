/** The built-in embedder with a vector cache, in the form that the indexes use. Share one per process. */
export { createBuiltinVectors as createBuiltinVectorSource } from '../../../discovery/builtin-vectors.ts';
