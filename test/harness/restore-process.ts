/** Runs before each test file. Files share a process, so each one leaves it as it found it. */
import { afterAll, vi } from 'vitest';

const env = { ...process.env };
const folder = process.cwd();

// Hooks run in reverse order, so this one follows those of the file.
afterAll(() => {
  vi.useRealTimers().restoreAllMocks().unstubAllGlobals().unstubAllEnvs();
  for (const name of Object.keys(process.env)) if (!(name in env)) delete process.env[name];
  Object.assign(process.env, env);
  process.chdir(folder);
});
