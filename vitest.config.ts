import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { defineConfig } from 'vitest/config';
import { gateFiles } from './test/gate-files.ts';
import { DurationReporter } from './test/harness/duration-reporter.ts';
import { longFiles, slowFiles } from './test/tier-lists.ts';
import { tier } from './test/tiers.ts';

/** Without a tier, as in `npx vitest run FILE`, any file can be named and the commands run from source. */
const hasTier = process.env.AMPMESH_TEST_TIER !== undefined;

/**
 * Files without a tier in their name share a few processes, which load and optimise the code only once. These files need a fresh one.
 */
const isolated = [
  // These tests need libraries and caches that nothing has used yet.
  'node/adapters/libp2p-patches/upstream.test.ts',
  'node/adapters/libp2p-transport.test.ts',
  'test/apps/documents/faithful-reading.test.ts',
  // These tests run commands inside the test's process.
  'test/cli/screen.test.ts',
  'test/crdt/graph/memory-cli.test.ts',
  // Playwright makes `closeSync` read the clock, which later simulations would refuse.
  'extras/test/agents/saas-page.test.ts',
  'test/server/integrations/page-and-graph.test.ts',
  // This test measures the heap.
  'test/crdt/mutants.test.ts',
];

const missing = [...isolated, ...slowFiles, ...longFiles, ...gateFiles].filter(
  (path) => !existsSync(join(import.meta.dirname, path)),
);
if (hasTier && missing.length > 0) {
  throw new Error(`vitest.config.ts or a list in test/ names missing files: ${missing.join(', ')}`);
}

const filesOf = {
  quick: {
    fresh: isolated,
    sharing: ['**/*.test.ts'],
    exclude: ['**/*.system.test.ts', '**/*.long.test.ts', ...slowFiles, ...longFiles],
  },
  system: {
    fresh: ['**/*.system.test.ts', ...isolated.filter((path) => slowFiles.includes(path))],
    sharing: slowFiles,
    exclude: longFiles,
  },
  long: { fresh: ['**/*.test.ts'], sharing: [], exclude: [] },
};
const { fresh, sharing, exclude } = filesOf[hasTier ? tier : 'long'];

/** Only a test that hangs should reach this limit, even on a busy machine. */
const timeoutMs = { quick: 180_000, system: 300_000, long: 3_600_000 }[hasTier ? tier : 'system'];

const shared = {
  exclude: ['**/node_modules/**', 'dist/**', '.scratch/**', ...exclude],
  testTimeout: timeoutMs,
  hookTimeout: timeoutMs,
  setupFiles: process.env.CI ? ['test/harness/record-cpu.ts'] : [],
  expect: { poll: { timeout: 90_000 } },
  // While one file waits for sockets and processes, two others keep two cores busy. A fourth makes tests miss deadlines.
  maxWorkers: tier === 'long' ? 1 : 3,
  // Node loads the files itself, as it does for users, and the code that it compiled serves all tests and their
  // processes.
  experimental: { viteModuleRunner: false, nodeLoader: false },
  env: {
    NODE_COMPILE_CACHE: join(tmpdir(), 'node-compile-cache'),
    // Some machines turn off Python's bytecode cache. Each Python process then compiles all libraries again.
    PYTHONDONTWRITEBYTECODE: '',
    PYTHONPYCACHEPREFIX: join(tmpdir(), 'python-compile-cache'),
    // Nothing of a test stays in the user's own folder.
    AMPMESH_HOME: join(tmpdir(), 'ampmesh-tests'),
    // A node that drops a packet for its size ends, so that the test fails.
    AMPMESH_TEST_STRICT: '1',
    // Tests of the embedding model choose it themselves.
    AMPMESH_EMBEDDER: 'builtin',
    // `model: auto` looks only at servers that a test started.
    AMPMESH_MODEL_URLS: '',
  },
};

export default defineConfig({
  test: {
    ...shared,
    include: fresh,
    globalSetup: hasTier ? ['test/harness/build-once.ts'] : [],
    // The failures come last, because a log may be cut to its end.
    ...(process.env.CI && { reporters: [new DurationReporter(), 'default'] }),
    ...(sharing.length > 0 && {
      projects: [
        { extends: false, test: { ...shared, name: 'isolated', include: fresh } },
        {
          extends: false,
          test: {
            ...shared,
            name: 'shared',
            include: sharing,
            exclude: [...shared.exclude, ...isolated],
            isolate: false,
            // Otherwise V8 collects the whole heap whenever a test waits.
            execArgv: ['--no-memory-reducer'],
            setupFiles: [...shared.setupFiles, 'test/harness/restore-process.ts'],
          },
        },
      ],
    }),
  },
});
