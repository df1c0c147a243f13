/** The folders behind `ampmesh/client`. They use no module of Node.js, and the package also has them unbundled. */
export const browserFolders = [
  'protocol',
  'crdt',
  'client',
  'apps/patterns',
  'apps/documents/client',
  'apps/sources/client',
  'apps/sources/follow',
  'apps/jobs',
  'apps/runs',
  'apps/batches',
  'apps/workflows',
  'apps/llm/agent',
  'apps/swarm/client',
];
