/** The `ampmesh` that tests start: under `npm test` built as it is published, which starts in half the time; else the source. */
import { fileURLToPath } from 'node:url';
import { type NodeProcess, type SpawnNodeInit, spawnNode as spawn } from '../../node/local/spawn-node.ts';

export const bin =
  process.env.AMPMESH_TEST_COMMAND ?? fileURLToPath(new URL('../../cli/ampmesh.js', import.meta.url));

export const spawnNode = (init: SpawnNodeInit): Promise<NodeProcess> => spawn({ command: bin, ...init });
