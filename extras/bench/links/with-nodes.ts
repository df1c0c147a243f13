/** Cleans up after a measurement with node processes, also if it fails or is interrupted. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { killSpawnedNodes } from '../../../node/local/spawn-node.ts';

export type Endings = (() => unknown)[];

/** Calls `use` with an empty folder. Afterwards it runs `endings`, the last one first, and kills all spawned nodes. */
export async function withNodes<Result>(
  use: (folder: string, endings: Endings) => Promise<Result>,
): Promise<Result> {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-bench-'));
  const endings: Endings = [];
  const interrupted = Promise.withResolvers<never>();
  let signal: NodeJS.Signals | undefined;
  function interrupt(received: NodeJS.Signals): void {
    signal = received;
    interrupted.reject(new Error('The benchmark was interrupted.'));
  }
  process.once('SIGINT', interrupt).once('SIGTERM', interrupt);
  try {
    return await Promise.race([use(folder, endings), interrupted.promise]);
  } finally {
    for (const end of endings.reverse()) await end();
    await killSpawnedNodes();
    rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
    process.off('SIGINT', interrupt).off('SIGTERM', interrupt);
    // Without a listener, the signal ends this process as usual.
    if (signal !== undefined) process.kill(process.pid, signal);
  }
}
