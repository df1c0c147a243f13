/**
 * A runner for vitest that tries each test several times, with its hooks. The first try has no mutant, and shows which ones the
 * test reaches. Each of those that no test has noticed yet gets a try. A last try without a mutant shows that none has left damage.
 */
import { readFileSync } from 'node:fs';
import { registerHooks } from 'node:module';
import { join } from 'node:path';
import { type RunnerTask, type RunnerTestCase, TestRunner } from 'vitest';
import {
  addVerdicts,
  readVerdicts,
  runFolderVariable,
  sourcesFile,
  switchName,
  type Verdict,
} from './verdicts.ts';

/** A mutant counts as noticed if its try needs far more time or far more steps than the first try. */
const endless = { factor: 20, extraMs: 3_000, extraHits: 100_000 };

// Tests may fake the global timers.
const { setTimeout, clearTimeout } = globalThis;
const folder = process.env[runFolderVariable]!;
const sources: Record<string, string> = JSON.parse(readFileSync(join(folder, sourcesFile), 'utf8'));

registerHooks({
  load: (url, context, next) =>
    url in sources ? { format: 'module', source: sources[url]!, shortCircuit: true } : next(url, context),
});

/** The tries of one test. */
class Tries {
  active: number | undefined;
  readonly verdicts = new Map<number, Verdict>();
  readonly #reached = new Set<number>();
  /** Undefined during the first try. */
  #waiting: number[] | undefined;
  #hitCount = 0;
  #hitsMax = Infinity;

  hit(id: number): boolean {
    this.#hitCount += 1;
    if (this.#hitCount > this.#hitsMax) throw new Error('The mutant does not end.');

    if (this.#waiting === undefined) this.#reached.add(id);
    return id === this.active;
  }

  /** Returns whether another try follows. */
  end(hasPassed: boolean): boolean {
    if (this.active !== undefined) {
      this.verdicts.set(this.active, hasPassed ? 'survived' : 'noticed');
    } else if (this.#waiting === undefined && hasPassed) {
      const earlier = readVerdicts(folder);
      this.#waiting = [...this.#reached].filter((id) => earlier.get(id) !== 'noticed');
      this.#hitsMax = endless.factor * this.#hitCount + endless.extraHits;
    } else {
      return false;
    }

    this.#hitCount = 0;
    this.active = this.#waiting!.shift();
    return this.active !== undefined || this.verdicts.values().some((verdict) => verdict === 'noticed');
  }
}

let tries = new Tries();
Reflect.set(globalThis, switchName, (id: number) => tries.hit(id));

export default class MutantRunner extends TestRunner {
  override async onBeforeRunTask(test: RunnerTask): Promise<void> {
    await super.onBeforeRunTask(test);
    test.retry = Number.MAX_SAFE_INTEGER;
    tries = new Tries();
  }

  async runTask(test: RunnerTestCase): Promise<void> {
    const run = async () => TestRunner.getTestFn(test)();
    if (tries.active === undefined) return run();

    const late = Promise.withResolvers<never>();
    const limitMs = endless.factor * test.result!.attempts![0]!.duration + endless.extraMs;
    const timer = setTimeout(() => late.reject(new Error('The mutant does not end.')), limitMs);
    await Promise.race([run(), late.promise]).finally(() => clearTimeout(timer));
  }

  override async onAfterRetryTask(...args: Parameters<TestRunner['onAfterRetryTask']>): Promise<void> {
    await super.onAfterRetryTask(...args);
    const [test] = args;
    const result = test.result!;
    const hasPassed = result.state === 'pass';

    if (tries.end(hasPassed)) {
      // Vitest tries again only after an error.
      result.state = 'fail';
      result.errors = [{ name: 'Error', message: 'Another try follows.' }];
      return;
    }

    if (hasPassed) addVerdicts(folder, tries.verdicts);
    test.retry = { condition: () => false };
    result.errors = hasPassed ? [] : result.errors!.slice(-1);
    tries = new Tries();
  }
}
