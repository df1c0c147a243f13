/** Ends a run with the duration of each file, including its imports and hooks. The slowest comes last. */
import type { Reporter, TestModule } from 'vitest/node';

export class DurationReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[]): void {
    const files = modules.map((module) => {
      const { collectDuration, duration } = module.diagnostic();
      return { path: module.relativeModuleId, seconds: (collectDuration + duration) / 1_000 };
    });

    files.sort((a, b) => a.seconds - b.seconds);
    for (const { path, seconds } of files) console.log(`${seconds.toFixed(1).padStart(7)} s  ${path}`);
  }
}
