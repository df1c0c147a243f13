import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { defineConfig } from 'vitest/config';
import { slowFiles } from './test/slow-files.ts';

export default defineConfig(({ mode }) => ({
  test: {
    include: ['**/*.test.ts'],
    exclude: ['**/node_modules/**', 'dist/**', '.scratch/**', ...(mode === 'everyday' ? slowFiles : [])],
    globalSetup: mode === 'everyday' ? ['test/harness/build-once.ts'] : [],
    // Real sockets and processes: while one file waits for them, two others keep two cores busy.
    maxWorkers: 3,
    testTimeout: 30_000,
    hookTimeout: 30_000,
    // Node loads the files itself, as it does for users, and what it compiled serves all tests and their processes.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    env: {
      NODE_COMPILE_CACHE: join(tmpdir(), 'node-compile-cache'),
      // Nothing of a test stays in the user's own folder.
      AMPMESH_HOME: join(tmpdir(), 'ampmesh-tests'),
      // Tests of the sentence model choose it themselves.
      AMPMESH_EMBEDDER: 'builtin',
    },
  },
}));
