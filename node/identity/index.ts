/**
 * Keeps a node's key on one machine. A copy recognises itself at its start (`node/local/host-binding.ts`), or a neighbour
 * proves that the original runs (`node/adapters/duplicate-check.ts`). It then stays out of the mesh, and only reports itself.
 */
export { endCopy, guardIdentity } from './guard-identity.ts';
export { replaceCopiedKey } from './replace-copied-key.ts';
