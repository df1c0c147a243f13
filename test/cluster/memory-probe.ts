/** Loaded into a node by the soak (`--import`, `--expose-gc`): on SIGUSR2 it collects garbage and writes down what is left. */
import { renameSync, writeFileSync } from 'node:fs';

const file = `${process.argv[process.argv.indexOf('--data') + 1]}.memory`;

process.on('SIGUSR2', () => {
  // The second round frees the buffers that the first found unused.
  globalThis.gc?.();
  globalThis.gc?.();
  const { rss, heapUsed, external } = process.memoryUsage();
  const { user, system } = process.cpuUsage();
  const sample = { residentBytes: rss, liveBytes: heapUsed + external, processorMs: (user + system) / 1_000 };
  writeFileSync(`${file}.new`, JSON.stringify(sample));
  renameSync(`${file}.new`, file);
});
