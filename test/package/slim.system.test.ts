/** `ampmesh-slim`, built from the packed release and installed by npm, beside a machine with the whole package. */
import { execFile } from 'node:child_process';
import {
  cpSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  statSync,
  symlinkSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { placeLibraries } from '../../apps/cluster/install/pack-release.ts';
import { optionalLibraries } from '../../node/optional-libraries.ts';
import { fromRoot } from '../harness/integration-mesh.ts';
import { ownPortFlags, ServiceMachine } from '../harness/service-machine.ts';
import { openSharedVenv } from '../python/venv.ts';
import { installPacked } from './install-packed.ts';
import { expectSurveyAndBatch } from './survey-and-batch.ts';

const run = promisify(execFile);
const folder = mkdtempSync(join(tmpdir(), 'ampmesh-slim-'));
const modules = join(folder, 'global/lib/node_modules');
const installed = join(modules, 'ampmesh-slim');
const full = new ServiceMachine(join(folder, 'full'));
const slim = new ServiceMachine(join(folder, 'slim'));

const typescriptAgent = `import { defineAgent, defineSkill } from 'ampmesh';
const shout = defineSkill({ name: 'shout', description: 'Writes a text in capitals', readOnly: true });
export const crier = defineAgent({ name: 'crier', skills: [shout.handle((text) => text.toUpperCase())] });
`;
const pythonAgent = `from ampmesh import Agent, Skill
mirror = Agent("mirror")

@mirror.skill(Skill("reverse", "Writes a text backwards", read_only=True))
def reverse(text: str) -> str:
    return text[::-1]
`;

let joined: string;

beforeAll(async () => {
  full.command = join(await installPacked(folder), 'cli/ampmesh.js');
  const [packed] = globSync(join(folder, '*.tgz'));
  await run(process.execPath, [fromRoot('scripts/build-slim.ts'), packed!]);
  await run('npm', [
    'install',
    '--global',
    '--prefix',
    join(folder, 'global'),
    ...globSync(join(folder, 'ampmesh-slim-*.tgz')),
  ]);

  const venv = await openSharedVenv();
  slim.command = join(installed, 'cli/ampmesh.js');
  slim.env.PATH = [join(venv.folder, 'bin'), slim.env.PATH].join(delimiter);
  slim.env.AMPMESH_EMBEDDER = 'auto';

  await full.run('up', '--name', 'full', ...(await ownPortFlags()));
  const [link] = /ampmesh:join#[^\s"]+/.exec(await full.run('invite', '--trusted'))!;
  joined = await slim.run('up', link, '--name', 'slim', ...(await ownPortFlags()));
}, 1_200_000);

afterAll(async () => {
  await Promise.all([full.try('down'), slim.try('down')]);
  rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
});

test('it installs in at most 90 MB', () => {
  const entries = readdirSync(modules, { recursive: true, withFileTypes: true });
  const files = entries.filter((entry) => entry.isFile());
  const bytes = files.reduce((sum, { parentPath, name }) => sum + statSync(join(parentPath, name)).size, 0);
  console.log(`ampmesh-slim has ${Math.round(bytes / 1e6)} MB in ${files.length} files.`);
  expect(bytes).toBeLessThanOrEqual(90e6);
});

test('`up` joins a mesh of full nodes, and it and `doctor` name each absent library', async () => {
  expect(joined).toContain('is connected to 1 other machine');
  const { ok, problems } = JSON.parse(await slim.run('doctor', '--json'));
  expect(ok).toBe(true);

  for (const name of Object.keys(optionalLibraries)) {
    expect(joined).toContain(`${name} is not installed`);
    const todo = expect.stringMatching(`npm install --global ${name}@\\^?\\d`);
    expect(problems).toContainEqual(expect.objectContaining({ kind: 'library', todo }));
  }
});

test('it hosts a deployed agent of each language, which the full machine finds and calls', async () => {
  const [link] = /ampmesh:deploy#[^\s"]+/.exec(await full.run('deploy', 'invite'))!;
  await slim.run('deploy', 'allow', link);
  await full.run('deploy', dirname(full.write('crier/agents.ts', typescriptAgent)));
  await full.run('deploy', dirname(full.write('mirror/app.py', pythonAgent)));

  expect(await full.run('tools', 'call', 'shout', 'quiet')).toContain('QUIET');
  expect(await full.run('tools', 'call', 'reverse', 'drawer')).toContain('reward');
  expect((await full.try('tools', 'call', 'shout', '{"text":"a"}')).said).toContain('takes plain text');
  await full.untilOutput(/crier/, 'discover', 'write this text in capitals');
});

test('it runs the README’s program and a batch', () =>
  expectSurveyAndBatch(slim, (...words) => slim.run(...words)));

test('it shares and searches documents, and serves the web UI', async () => {
  const names = ['finance/sales-2026.xlsx', 'finance/bank.eml', 'legal/amendment-brindlemoor.docx'];
  for (const name of names) cpSync(fromRoot(`examples/company/${name}`), join(slim.home, 'files', name));
  slim.write('files/page.html', '<h1>Canteen</h1><p>The canteen opens at noon.</p>');
  await slim.run('add', 'files');

  const { summary } = await slim.untilPart('files', (part) => /from 4 files/.test(part.summary ?? ''));
  expect(summary).not.toContain('not read');
  await full.untilOutput(/noon/, 'search', 'When does the canteen open?');

  const { httpUrl } = (await slim.status()).service!.node;
  expect(await (await fetch(httpUrl!)).text()).toContain('<script');
});

test('a program that imports its entry points has types, and runs', async () => {
  const project = new ServiceMachine(join(folder, 'project'));
  project.write('package.json', '{"type":"module"}');
  mkdirSync(join(project.home, 'node_modules/@types'), { recursive: true });
  symlinkSync(installed, join(project.home, 'node_modules/ampmesh'));
  symlinkSync(fromRoot('node_modules/@types/node'), join(project.home, 'node_modules/@types/node'));

  const programs = ['program.ts', 'server-program.ts'];
  for (const name of programs) cpSync(join(import.meta.dirname, name), join(project.home, name));
  project.write(
    'mistake.ts',
    `import { testMesh } from 'ampmesh/testing';
    // @ts-expect-error It would pass if the types were missing.
    void testMesh({ nodes: 'two' }, async () => undefined);`,
  );

  const init = { cwd: project.home, env: project.env };
  const tsc = [fromRoot('node_modules/typescript/bin/tsc'), '--ignoreConfig', '--noEmit', '--skipLibCheck'];
  const strict = ['--strict', '--module', 'nodenext', '--target', 'es2024', '--types', 'node'];
  await run(process.execPath, [...tsc, ...strict, ...programs, 'mistake.ts'], init);

  const { stdout } = await run(process.execPath, ['server-program.ts'], init);
  expect(JSON.parse(stdout)).toMatchObject({ hasAskTool: true, isAnswered: true });
});

test.for([
  ['esbuild', ['sim', 'run', 'study.yaml']],
  ['@duckdb/node-api', ['query', '--whole', 'SELECT 6 * 7 AS answer']],
] as const)('a command that needs %s names the line that installs it: %s', async ([name, words]) => {
  await slim.try('sim', 'new', 'study');

  const { code, said } = await slim.try(...words);
  expect(code).not.toBe(0);
  expect(said.replaceAll(/\s+/g, ' ')).toMatch(new RegExp(`npm install --global ${name}@\\^?\\d`));
});

test('libraries that are installed beside it are used, and `cluster up --install` copies them', async () => {
  for (const name of ['esbuild', '@duckdb']) {
    symlinkSync(fromRoot(`node_modules/${name}`), join(modules, name));
  }

  expect(await slim.run('query', '--whole', 'SELECT 6 * 7 AS answer')).toContain('42');
  expect(await slim.run('sim', 'run', 'study.yaml')).toContain('Checksum of the results');

  symlinkSync(fromRoot('node_modules/sodium-native'), join(modules, 'sodium-native'));
  expect(await slim.run('doctor', '--json')).toContain('sodium-native was installed after this node');

  expect([...placeLibraries(installed).keys()]).toEqual(
    expect.arrayContaining(['node_modules/esbuild', 'node_modules/@duckdb/node-api', 'node_modules/yjs']),
  );
});
