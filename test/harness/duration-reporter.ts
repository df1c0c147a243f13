/** After a run, prints the duration and CPU time of each file, including its imports and hooks. The slowest comes last. */
import { cpus } from 'node:os';
import type { Reporter, TestModule } from 'vitest/node';

export class DurationReporter implements Reporter {
  readonly #machineSecondsBefore = readMachineCpuSeconds();

  onTestRunEnd(modules: readonly TestModule[]): void {
    const files = modules.map((module) => {
      const { collectDuration, duration } = module.diagnostic();
      const { cpuSeconds } = module.meta();
      return { path: module.relativeModuleId, seconds: (collectDuration + duration) / 1_000, cpuSeconds };
    });

    files.sort((a, b) => a.seconds - b.seconds);
    console.log('  elapsed       CPU');
    for (const { path, seconds, cpuSeconds } of files) {
      console.log(`${formatSeconds(seconds)} ${formatSeconds(cpuSeconds)}  ${path}`);
    }

    const fileSeconds = files.reduce((sum, { cpuSeconds = 0 }) => sum + cpuSeconds, 0);
    const machineSeconds = readMachineCpuSeconds() - this.#machineSecondsBefore;
    console.log(`${formatSeconds(fileSeconds)} of CPU time in these files, without detached services`);
    console.log(`${formatSeconds(machineSeconds)} of CPU time on the whole machine`);
  }
}

/** A file that was skipped or failed to load has no CPU time. */
function formatSeconds(seconds: number | undefined): string {
  return (seconds === undefined ? '-' : `${seconds.toFixed(1)} s`).padStart(9);
}

function readMachineCpuSeconds(): number {
  return cpus().reduce((sum, { times }) => sum + times.user + times.nice + times.sys, 0) / 1_000;
}
