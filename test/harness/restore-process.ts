/** Runs before each test file. Files share a process, so each one leaves it as it found it. */
import { setFlagsFromString } from 'node:v8';
import { afterAll, vi } from 'vitest';

// No hook runs after a file whose tests are all skipped.
vi.unstubAllEnvs();

const env = { ...process.env };
const folder = process.cwd();
const original = { setTimeout, setInterval };
const timers: NodeJS.Timeout[] = [];

for (const [name, start] of Object.entries(original)) {
  const apply = (_target: unknown, _this: unknown, args: unknown[]) => {
    timers.push(Reflect.apply(start, undefined, args));
    return timers.at(-1);
  };
  Reflect.set(globalThis, name, new Proxy(start, { apply }));
}

// Hooks run in reverse order, so this one follows those of the file.
afterAll(() => {
  vi.useRealTimers().restoreAllMocks().unstubAllGlobals().unstubAllEnvs();
  Object.assign(globalThis, original);
  // Libraries do their housekeeping with unreferenced timers, which later files still need.
  for (const timer of timers.splice(0)) if (timer.hasRef()) clearTimeout(timer);
  for (const name of Object.keys(process.env)) if (!(name in env)) delete process.env[name];
  Object.assign(process.env, env);
  process.chdir(folder);
  // A node that moves large files sets this flag, and V8 then rejects the compile cache.
  setFlagsFromString('--no-expose-gc');
});
