import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { defineConfig } from 'vitest/config';

export default defineConfig({
  test: {
    include: ['**/*.test.ts'],
    exclude: ['**/node_modules/**', 'dist/**', '.scratch/**'],
    // Real sockets and processes: two cores take no more than two files at a time.
    maxWorkers: 2,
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
});
