import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { defineConfig } from 'vitest/config';
import { type Tier, tier } from './test/tiers.ts';

const filesOf: Record<Tier, { include: string[]; exclude: string[] }> = {
  quick: { include: ['**/*.test.ts'], exclude: ['**/*.system.test.ts', '**/*.long.test.ts'] },
  system: { include: ['**/*.system.test.ts'], exclude: [] },
  long: { include: ['**/*.test.ts'], exclude: [] },
};
/** Without a tier, as in `npx vitest run FILE`, any file can be named and the commands run from source. */
const hasTier = process.env.AMPMESH_TEST_TIER !== undefined;
const { include, exclude } = filesOf[hasTier ? tier : 'long'];

export default defineConfig({
  test: {
    include,
    exclude: ['**/node_modules/**', 'dist/**', '.scratch/**', ...exclude],
    globalSetup: hasTier ? ['test/harness/build-once.ts'] : [],
    // While one file waits for sockets and processes, two others keep two cores busy.
    maxWorkers: { quick: 3, system: 2, long: 1 }[tier],
    testTimeout: { quick: 30_000, system: 180_000, long: 3_600_000 }[hasTier ? tier : 'system'],
    hookTimeout: 30_000,
    // Node loads the files itself, as it does for users, and what it compiled serves all tests and their processes.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    env: {
      NODE_COMPILE_CACHE: join(tmpdir(), 'node-compile-cache'),
      // Nothing of a test stays in the user's own folder.
      AMPMESH_HOME: join(tmpdir(), 'ampmesh-tests'),
      // Tests of the sentence model choose it themselves.
      AMPMESH_EMBEDDER: 'builtin',
      // `model: auto` looks only at servers that a test started.
      AMPMESH_MODEL_URLS: '',
    },
  },
});
