/** Runs before each test file in CI, and records its CPU time for `duration-reporter.ts`. */
import { readFileSync } from 'node:fs';
import { afterAll } from 'vitest';

declare module 'vitest' {
  interface TaskMeta {
    cpuSeconds?: number;
  }
}

/** Linux reports times in this unit (`USER_HZ`), whatever its timer's rate. */
const ticksPerSecond = 100;
const secondsBefore = readCpuSeconds();

// Hooks run in reverse order, so the file has stopped its processes by now.
// biome-ignore lint/correctness/noEmptyPattern: Vitest requires a pattern here, from which it reads the fixtures.
afterAll(({}, file) => {
  file.meta.cpuSeconds = readCpuSeconds() - secondsBefore;
});

/** On Linux this includes the descendants that have exited, unless they outlived their parent as a detached service does. */
function readCpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  const ownSeconds = (user + system) / 1e6;
  if (process.platform !== 'linux') return ownSeconds;

  // The process's name ends with the last parenthesis. See proc_pid_stat(5) for `cutime` and `cstime`.
  const fields = readFileSync('/proc/self/stat', 'utf8').split(') ').at(-1)!.split(' ');
  return ownSeconds + (Number(fields[13]) + Number(fields[14])) / ticksPerSecond;
}
