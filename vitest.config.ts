import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { defineConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { type Tier, tier } from './test/tiers.ts';

const filesOf: Record<Tier, { include: string[]; exclude: string[] }> = {
  quick: { include: ['**/*.test.ts'], exclude: ['**/*.system.test.ts', '**/*.long.test.ts'] },
  system: { include: ['**/*.system.test.ts'], exclude: [] },
  long: { include: ['**/*.test.ts'], exclude: [] },
};
/** Without a tier, as in `npx vitest run FILE`, any file can be named and the commands run from source. */
const hasTier = process.env.AMPMESH_TEST_TIER !== undefined;
const { include, exclude } = filesOf[hasTier ? tier : 'long'];

/**
 * The quick tier's files share a few processes, which load and optimise the code only once. These files need a fresh one.
 */
const isolated = [
  // They need libraries and caches that nothing has used yet.
  'node/adapters/libp2p-patches/upstream.test.ts',
  'node/adapters/libp2p-transport.test.ts',
  'test/documents/faithful-reading.test.ts',
  // They run commands inside the test's process.
  'test/cli/screen.test.ts',
  'test/graph/memory-cli.test.ts',
  // Playwright makes `closeSync` read the clock, which later simulations would refuse.
  'extras/test/agents/saas-page.test.ts',
  'test/integrations/page-and-graph.test.ts',
  // It measures the heap.
  'test/crdt/mutants.test.ts',
];
const sharesProcesses = hasTier && tier === 'quick';

/** Only a test that hangs should reach this limit, even on a busy machine. */
const timeoutMs = { quick: 180_000, system: 300_000, long: 3_600_000 }[hasTier ? tier : 'system'];

/** Vitest starts large files first. The benchmarks' file is small but runs longest, and would end alone. */
class BenchmarksFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification) =>
      moduleId.endsWith('/benchmarks.system.test.ts') ? 0 : 1;
    return (await super.sort(files)).sort((a, b) => rank(a) - rank(b));
  }
}
const shared = {
  exclude: ['**/node_modules/**', 'dist/**', '.scratch/**', ...exclude],
  testTimeout: timeoutMs,
  hookTimeout: timeoutMs,
  expect: { poll: { timeout: 90_000 } },
  // While one file waits for sockets and processes, two others keep two cores busy.
  maxWorkers: tier === 'long' ? 1 : 3,
  // Node loads the files itself, as it does for users, and what it compiled serves all tests and their processes.
  experimental: { viteModuleRunner: false, nodeLoader: false },
  env: {
    NODE_COMPILE_CACHE: join(tmpdir(), 'node-compile-cache'),
    // Nothing of a test stays in the user's own folder.
    AMPMESH_HOME: join(tmpdir(), 'ampmesh-tests'),
    // Tests of the embedding model choose it themselves.
    AMPMESH_EMBEDDER: 'builtin',
    // `model: auto` looks only at servers that a test started.
    AMPMESH_MODEL_URLS: '',
  },
};

export default defineConfig({
  test: {
    ...shared,
    include,
    globalSetup: hasTier ? ['test/harness/build-once.ts'] : [],
    sequence: { sequencer: BenchmarksFirst },
    ...(sharesProcesses && {
      projects: [
        { extends: false, test: { ...shared, name: 'isolated', include: isolated } },
        {
          extends: false,
          test: {
            ...shared,
            name: 'shared',
            include,
            exclude: [...shared.exclude, ...isolated],
            isolate: false,
            // Otherwise V8 collects the whole heap whenever a test waits.
            execArgv: ['--no-memory-reducer'],
            setupFiles: ['test/harness/restore-process.ts'],
          },
        },
      ],
    }),
  },
});
