/**
 * The package as people install it: packed from a clean copy, unpacked into an empty folder, and used there.
 * The long tier has npm install it from the last commit as well, with all that it depends on.
 */

import { execFile, spawn, spawnSync } from 'node:child_process';
import { cpSync, globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { DuckDBConnection } from '@duckdb/node-api';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { whyNoHosts } from '../node/cluster/hosts/network.ts';
import { isGate, isLong } from '../tiers.ts';
import { expectFirstAnswers } from './first-answer.ts';
import { installPacked } from './install-packed.ts';
import { expectOnDemandFeatures } from './on-demand.ts';
import { expectReadmeWorks } from './readme.ts';
import { expectUpgradeInPlace } from './upgrade-in-place.ts';
import { testWeek } from './week.ts';

const root = fileURLToPath(new URL('../..', import.meta.url));
const folder = mkdtempSync(join(tmpdir(), 'ampmesh-package-'));
const home = join(folder, 'home');
const modules = join(home, 'node_modules');
const program = join(import.meta.dirname, 'program.ts');

/** Runs a program in the installed package's folder and returns its stdout. @throws Error with all its output */
function run(command: string, args: readonly string[], cwd = home): Promise<string> {
  // npm may need the host's network variables. Test switches are removed, because they are not node settings.
  const kept = Object.entries(process.env).filter(([name]) => !name.startsWith('AMPMESH_'));
  const env = { ...Object.fromEntries(kept), AMPMESH_HOME: home, NO_COLOR: '1' };
  return new Promise((resolve, reject) => {
    execFile(command, args, { cwd, env, maxBuffer: 2 ** 26 }, (error, stdout, stderr) => {
      if (error === null) resolve(stdout);
      else reject(new Error(`${error.message}\n${stdout}\n${stderr}`));
    });
  });
}

const resolved = join(folder, 'resolved');
let resolving: Promise<unknown>;

beforeAll(async () => {
  await installPacked(folder);

  // This mostly waits for the registry, so it runs beside the other tests. The last one reports its failure.
  mkdirSync(resolved);
  writeFileSync(join(resolved, 'package.json'), '{}');
  const [packed] = globSync(join(folder, '*.tgz'));
  resolving = run('npm', ['install', '--package-lock-only', '--no-audit', packed!], resolved);
  // A later test awaits it, and reports its error.
  resolving.catch(() => undefined);
}, 900_000);

afterAll(() => rmSync(folder, { recursive: true, force: true, maxRetries: 3 }));

test('table queries and Parquet files need no further installation', async () => {
  mkdirSync(join(home, 'sales'));
  writeFileSync(join(home, 'sales/orders.csv'), 'item,amount\npump,40\nvalve,2\n');
  const settings = ['port=0', 'embedder=builtin', 'data=node', 'listen=/ip4/127.0.0.1/tcp/0'];
  await runInstalled('up', '--detach', ...settings.flatMap((setting) => ['--set', setting]));
  try {
    await runInstalled('add', 'sales');
    await expect.poll(() => runInstalled('status'), { interval: 500 }).toContain('1 file');
    const { httpUrl } = JSON.parse(await runInstalled('status', '--json')).service.node;
    const url = `${httpUrl.replace('http', 'ws')}/amp/mesh`;
    expect(await runInstalled('query', 'SELECT sum(amount) FROM orders')).toContain('42');

    const rows = 'SELECT CASE WHEN range = 17 THEN 987 ELSE 10 + range % 5 END AS amount FROM range(40)';
    await (await DuckDBConnection.create()).run(`COPY (${rows}) TO '${join(home, 'orders.parquet')}'`);
    writeFileSync(join(home, 'cut.parquet'), readFileSync(join(home, 'orders.parquet')).subarray(0, 60));
    const agents = join(modules, 'ampmesh/dist/extras/agents/many.js');
    const flags = ['--node', url, '--token-file', join(home, 'node/agent-token')];
    const outliers = spawn(process.execPath, [agents, ...flags, 'outliers'], { stdio: 'ignore' });
    onTestFinished(() => void outliers.kill('SIGKILL'));
    const find = (file: string) => runInstalled('ask', 'Find the outliers', '--attach', file, '--fresh');
    await expect.poll(() => find('orders.parquet'), { interval: 1_000 }).toContain('987');
    await expect(find('cut.parquet')).rejects.toThrow(/\n.*cut\.parquet/);
  } finally {
    await runInstalled('down');
  }
});

test(
  'a running service of 0.13.0 survives an upgrade in place',
  () => expectUpgradeInPlace(join(modules, 'ampmesh')),
  600_000,
);

test('an uncaught error of the client prints a few lines', async () => {
  const program = `import { readAgentKey } from 'ampmesh/client'; await readAgentKey('no key');`;
  const { status, stderr } = spawnSync(process.execPath, ['--input-type=module', '-e', program], {
    cwd: home,
    encoding: 'utf8',
  });
  expect([status, stderr.length < 3_000], stderr.slice(0, 3_000)).toEqual([1, true]);
});

test('the README and all pages that it leads to are packed', () => {
  const pages = new Set(['README.md']);
  for (const page of pages) {
    const text = readFileSync(join(modules, 'ampmesh', page), 'utf8');
    if (!page.endsWith('.md')) continue;
    for (const [, target] of text.matchAll(/\]\(([^)#:\s]+)(?:#[^)]*)?\)/g)) {
      pages.add(join(dirname(page), target!));
    }
  }
  expect(pages.size).toBeGreaterThan(10);
});

test.skipIf(whyNoHosts() !== undefined)(
  'every command and code sample of the README works in the installed package',
  () => expectReadmeWorks(join(modules, 'ampmesh')),
  1_200_000,
);

describe.skipIf(isGate)('a team’s week', () => testWeek(join(modules, 'ampmesh/cli/ampmesh.js')));

/** One node, the agents of the data job as programs of their own, and a question about a file. */
async function expectJob(where: string): Promise<void> {
  const command = join(where, 'node_modules/ampmesh/cli/ampmesh.js');
  const flags = ['--once', '--json', '--nodes', '1', '--pace', '0', '--out', join(where, 'out')];
  const said = await run(process.execPath, [command, 'demo', 'data', ...flags]);
  expect(JSON.parse(said)).toMatchObject({ jobs: [{ end: 'complete' }] });
  expect(await run(process.execPath, [command, 'sim', 'list'])).toContain('agreement-byzantine');
}

test.runIf(isLong)(
  'the installed command starts nodes and agents, and they do a job',
  () => expectJob(home),
  120_000,
);

const runInstalled = (...args: string[]) =>
  run(process.execPath, [join(modules, 'ampmesh/cli/ampmesh.js'), ...args]);

test('the installed command loads its benchmarks, simulation models and replications', async () => {
  for (const name of isGate ? ['masking'] : ['masking', 'checks', 'batches']) {
    expect(await runInstalled('bench', name, '--size', 'tiny', '--json')).toContain('"figures"');
  }
  expect(await runInstalled('sim', 'run', 'votes-correlated', '--seeds', '1..2')).toContain('Checksum');
  expect(await runInstalled('sim', 'replicate', 'two-choices')).toContain('1 of 1 pass');
}, 300_000);

test.runIf(isLong)('the installed command runs every built-in scenario', async () => {
  const scenarios: { name: string }[] = JSON.parse(await runInstalled('sim', 'list', '--json'));
  expect(scenarios.length).toBeGreaterThan(30);
  // One seed may miss a threshold of the scenario. The error then has the output.
  for (const { name } of scenarios) {
    expect(await runInstalled('sim', 'run', name, '--seeds', '1..1').catch(String), name).toContain(
      'Checksum',
    );
  }
});

test.runIf(isLong)(
  'npm installs the package from its repository',
  async () => {
    const empty = join(folder, 'empty');
    mkdirSync(empty);
    await run('npm', ['install', '--prefer-offline', '--allow-git=all', `git+file://${root}`], empty);
    await expectJob(empty);
  },
  600_000,
);

test(
  'every feature that loads something on demand works in the installed package',
  () => expectOnDemandFeatures(join(modules, 'ampmesh')),
  400_000,
);

test.runIf(isLong).each(['the packed file', 'a git URL'])(
  'every such feature works after a global install from %s',
  async (source) => {
    const prefix = mkdtempSync(join(folder, 'global-'));
    const from = source === 'a git URL' ? `git+file://${root}` : globSync(join(folder, '*.tgz'))[0]!;
    const install = [
      'install',
      '--global',
      '--prefer-offline',
      '--allow-git=all',
      '--loglevel=warn',
      '--prefix',
      prefix,
      from,
    ];
    expect(await run('sh', ['-c', 'npm "$@" 2>&1', 'sh', ...install], folder)).not.toContain(
      'TAR_ENTRY_ERROR',
    );
    expect(await run(join(prefix, 'bin/ampmesh'), ['--version'])).toMatch(/^\d+\.\d+/);
    await expectOnDemandFeatures(join(prefix, 'lib/node_modules/ampmesh'));
    if (source === 'a git URL') await expectReadmeWorks(join(prefix, 'lib/node_modules/ampmesh'));
  },
  1_200_000,
);

test(
  'with only a provider’s key, four commands lead to a cited answer',
  () => expectFirstAnswers(join(modules, 'ampmesh')),
  600_000,
);

test('programs import the client and the node by name: in a clone without a build, and where it is installed', async () => {
  const heard = 'heard a question\n';
  expect(await run(process.execPath, [program, join(folder, 'in-clone')], root)).toBe(heard);
  cpSync(program, join(home, 'program.ts'));
  const tsc = join(root, 'node_modules/typescript/bin/tsc');
  const strict = ['--strict', '--module', 'nodenext', '--target', 'es2024', '--types', 'node'];
  await run(process.execPath, [tsc, '--ignoreConfig', '--noEmit', '--skipLibCheck', ...strict, 'program.ts']);
  expect(await run(process.execPath, ['program.ts'])).toBe(heard);
});

test('a program starts a complete node from the installed package: web UI, MCP and a detached job work', async () => {
  cpSync(join(import.meta.dirname, 'server-program.ts'), join(home, 'server-program.ts'));
  const tsc = join(root, 'node_modules/typescript/bin/tsc');
  const strict = ['--strict', '--module', 'nodenext', '--target', 'es2024', '--types', 'node'];
  await run(process.execPath, [
    tsc,
    '--ignoreConfig',
    '--noEmit',
    '--skipLibCheck',
    ...strict,
    'server-program.ts',
  ]);
  expect(JSON.parse(await run(process.execPath, ['server-program.ts']))).toEqual({
    page: 'text/html; charset=utf-8',
    hasAskTool: true,
    isAnswered: true,
  });
});

test('npm chooses the tested network libraries, and one copy of their interface', async () => {
  await resolving;
  function listLibraries(where: string): string[] {
    const { packages } = JSON.parse(readFileSync(join(where, 'package-lock.json'), 'utf8'));
    return Object.entries<{ version: string; dev?: boolean }>(packages)
      .filter(([, { dev }]) => dev !== true)
      .map(([path, { version }]) => `${path.split('node_modules/').at(-1)} ${version}`)
      .filter((library) => /^(libp2p |@libp2p\/|@chainsafe\/libp2p-|@multiformats\/)/.test(library))
      .sort();
  }
  const chosen = listLibraries(resolved);
  expect(chosen).toEqual(listLibraries(root));
  expect(chosen.filter((library) => library.startsWith('@libp2p/interface '))).toHaveLength(1);
}, 600_000);
