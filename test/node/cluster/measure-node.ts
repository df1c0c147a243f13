/** Memory after a full collection, disk and processor time of a node that was started with `probeFlags`. */
import { existsSync, globSync, readFileSync, rmSync, statSync } from 'node:fs';
import type { NodeProcess } from '../../../node/local/spawn-node.ts';
import { until } from '../../harness/nodes.ts';

/** `liveBytes` is the heap with its buffers, and `dataBytes` is the same without compiled code. */
export type Figure = 'liveBytes' | 'dataBytes' | 'residentBytes' | 'diskBytes' | 'processorMs';

export const probeFlags = ['--expose-gc', '--import', new URL('memory-probe.ts', import.meta.url).href];

export async function measureNode(node: NodeProcess, data: string): Promise<Record<Figure, number>> {
  const file = `${data}.memory`;
  rmSync(file, { force: true });
  process.kill(node.pid, 'SIGUSR2');
  await until(() => existsSync(file));
  const sizes = globSync(`${data}/**`).map((path) => statSync(path, { throwIfNoEntry: false })?.size ?? 0);
  const diskBytes = sizes.reduce((sum, size) => sum + size, 0);
  return { ...JSON.parse(readFileSync(file, 'utf8')), diskBytes };
}
