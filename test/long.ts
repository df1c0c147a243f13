/**
 * `npm run test:long`: the long variants of tests, which a switch turns on, one after the other, with a summary.
 * `npm run test:long -- package files` runs these two. A test with a long variant adds its row here.
 */
import { spawnSync } from 'node:child_process';
import { slowFiles } from './slow-files.ts';

interface LongRun {
  /** The switches, as the test's own head explains them. */
  readonly with: Readonly<Record<string, string>>;
  /** What vitest is given: files or folders. */
  readonly tests: readonly string[];
}

const longRuns: Readonly<Record<string, LongRun>> = {
  slow: { with: {}, tests: slowFiles },
  package: { with: { AMPMESH_BIG: '1' }, tests: ['test/package'] },
  readme: { with: { AMPMESH_README: 'all' }, tests: ['test/cli/readme.test.ts'] },
  files: { with: { AMPMESH_BIG: '1' }, tests: ['test/collaboration/files.test.ts'] },
  models: { with: { AMPMESH_MODELS: 'slow' }, tests: ['test/models'] },
  doors: { with: { AMPMESH_TEST_DOORS: 'all' }, tests: ['test/integrations', 'test/python'] },
  page: { with: { AMPMESH_TEST_PAGE: 'all' }, tests: ['test/web-ui', '--maxWorkers=1'] },
  pace: {
    with: { AMPMESH_BENCH_STRICT: '1' },
    tests: ['test/builtin-agents/mesh-pace.test.ts', 'test/builtin-agents/travel.test.ts'],
  },
  questions: { with: { AMPMESH_QUESTIONS: 'all' }, tests: ['test/builtin-agents/questions.test.ts'] },
  tables: { with: { AMPMESH_BIG: '1' }, tests: ['test/builtin-agents/large-tables.test.ts'] },
  quotas: { with: { AMPMESH_QUOTA_MINUTES: '10' }, tests: ['test/permissions/quotas.test.ts'] },
  rosters: { with: { AMPMESH_ROSTERS: 'all' }, tests: ['test/builtin-agents/rosters.test.ts'] },
  'any-bytes': { with: { AMPMESH_SEEDS: '2000' }, tests: ['test/builtin-agents/any-bytes.test.ts'] },
  teams: {
    with: { AMPMESH_SEEDS: '50000' },
    tests: ['test/teams/contract-net-seeds.test.ts', 'test/teams/coalition-seeds.test.ts'],
  },
  'queue-seeds': { with: { AMPMESH_SEEDS: '1000' }, tests: ['test/work/seeds.test.ts'] },
  'work-kills': { with: { AMPMESH_BIG: '1' }, tests: ['test/work/kills.test.ts'] },
  flows: { with: { AMPMESH_BIG: '1', AMPMESH_SEEDS: '1000' }, tests: ['test/workflows'] },
  'long-job': { with: { AMPMESH_BIG: '1' }, tests: ['test/work/long-job.test.ts'] },
  supply: { with: { AMPMESH_BIG: '1' }, tests: ['test/work/autoscaler.test.ts'] },
  'model-work': { with: { AMPMESH_BIG: '1' }, tests: ['test/work/model-work.test.ts'] },
  claims: { with: { AMPMESH_SEEDS: '50000' }, tests: ['protocol/job/claims.test.ts'] },
  schedules: { with: { AMPMESH_SEEDS: '100000' }, tests: ['test/crdt/schedules.test.ts'] },
  mutants: {
    with: { AMPMESH_MUTANTS: '1000000' },
    tests: [
      'test/crdt/mutants.test.ts',
      'discovery/capability-record.test.ts',
      'discovery/index-messages.test.ts',
    ],
  },
  kills: {
    with: { AMPMESH_KILLS: '1000', AMPMESH_NODE_KILLS: '100' },
    tests: ['test/contracts/store.test.ts', 'test/crdt/kill.test.ts', 'test/graph/kill-node.test.ts'],
  },
  hosts: { with: { AMPMESH_TEST_PARTITIONS: '1,60' }, tests: ['test/cluster/twelve-hosts.test.ts'] },
  machines: { with: { AMPMESH_TEST_MACHINES: 'all' }, tests: ['test/cluster'] },
  soak: { with: { AMPMESH_TEST_SOAK_MINUTES: '120' }, tests: ['test/cluster/soak.test.ts'] },
  consensus: { with: { AMPMESH_CONSENSUS_SEEDS: 'long' }, tests: ['test/consensus'] },
  'planted-bugs': { with: { AMPMESH_SEEDS: '5' }, tests: ['test/sim-peers/planted-bugs.test.ts'] },
  studies: { with: { AMPMESH_SEEDS: '30' }, tests: ['sim/studies', 'sim/scenario/compare.test.ts'] },
  replications: { with: { AMPMESH_REPLICATIONS: 'all' }, tests: ['test/replications'] },
};

const asked = process.argv.slice(2);
const unknown = asked.filter((name) => !Object.hasOwn(longRuns, name));
if (unknown.length > 0) {
  console.error(
    `No long run is called ${unknown.join(', ')}. There are: ${Object.keys(longRuns).join(', ')}.`,
  );
  process.exit(2);
}
const ended = Object.entries(longRuns)
  .filter(([name]) => asked.length === 0 || asked.includes(name))
  .map(([name, { with: switches, tests }]) => {
    const words = Object.entries(switches).map(([key, value]) => `${key}=${value}`);
    console.log(`\n${name}: ${[...words, 'npx vitest run', ...tests].join(' ')}`);
    const startedAtMs = performance.now();
    // Their own limits of time are for the short variants.
    const args = ['node_modules/vitest/vitest.mjs', 'run', '--testTimeout=3600000', ...tests];
    const { status } = spawnSync(process.execPath, args, {
      stdio: 'inherit',
      env: { ...process.env, ...switches },
    });
    return { name, isPassed: status === 0, seconds: Math.round((performance.now() - startedAtMs) / 1_000) };
  });
console.log('');
for (const { name, isPassed, seconds } of ended)
  console.log(`${isPassed ? 'passed' : 'FAILED'}  ${name.padEnd(14)} ${seconds} s`);
process.exitCode = ended.every(({ isPassed }) => isPassed) ? 0 : 1;
