/** Loaded into a node by the soak (`--import`, `--expose-gc`): on SIGUSR2 it collects garbage and writes down what is left. */
import { renameSync, writeFileSync } from 'node:fs';
import { getHeapSpaceStatistics } from 'node:v8';

const file = `${process.argv[process.argv.indexOf('--data') + 1]}.memory`;

process.on('SIGUSR2', () => {
  // The second round frees the buffers that the first found unused.
  globalThis.gc?.();
  globalThis.gc?.();
  const { rss, heapUsed, external } = process.memoryUsage();
  const { user, system } = process.cpuUsage();
  const sample = {
    residentBytes: rss,
    liveBytes: heapUsed + external,
    dataBytes: heapUsed + external - measureCodeBytes(),
    processorMs: (user + system) / 1_000,
  };
  writeFileSync(`${file}.new`, JSON.stringify(sample));
  renameSync(`${file}.new`, file);
});

/**
 * V8 keeps machine code in its code spaces, and bytecode and deoptimization data in its trusted spaces. They hold no
 * JavaScript values, and grow for hours while rarely called functions get optimized.
 */
function measureCodeBytes(): number {
  return getHeapSpaceStatistics()
    .filter((space) => /^(code|trusted)_/.test(space.space_name))
    .reduce((sum, space) => sum + space.space_used_size, 0);
}
