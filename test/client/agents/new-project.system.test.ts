/** A project from `ampmesh agent new`, as a colleague gets it: cloned into an empty home folder, without the author's files. */
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, expect, test } from 'vitest';
import { ampmesh, fromRoot } from '../../harness/integration-mesh.ts';
import { writeGuideFiles } from './guide.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-project-'));
afterAll(() => rmSync(folder, { recursive: true, force: true, maxRetries: 3 }));

async function run(cwd: string, [program, ...args]: readonly string[], env = {}): Promise<string> {
  const ran = promisify(execFile)(program!, args, { cwd, env: { ...process.env, ...env } });
  return (await ran.catch(({ message, stdout }) => Promise.reject(new Error(`${message}${stdout}`)))).stdout;
}

/** @param prepare what the author runs before the first commit */
async function cloneNewProject(language: string, ...prepare: readonly string[][]) {
  const own = join(folder, language);
  const home = join(folder, `home-${language}`);
  await run(folder, [...ampmesh, 'agent', 'new', language, `--${language}`]);
  const commit = ['git', '-c', 'user.name=a', '-c', 'user.email=a@example.org', 'commit', '-m', 'Begin'];
  for (const command of [...prepare, ['git', 'init'], ['git', 'add', '.'], commit]) await run(own, command);
  mkdirSync(home);
  await run(home, ['git', 'clone', own, 'project']);
  rmSync(own, { recursive: true });
  const project = join(home, 'project');
  const notes = readFileSync(join(project, 'AGENTS.md'), 'utf8');
  const named = [...notes.matchAll(/`([\w./]+\.(?:ts|py))`/g)].map(([, name]) => name!);
  expect(named.map((name) => existsSync(join(project, name)))).toEqual([true, true]);
  for (const name of readdirSync(project).filter((entry) => /\.(json|txt)$/.test(entry))) {
    expect(readFileSync(join(project, name), 'utf8')).not.toMatch(/file:(\/|\.\.)|^\//m);
  }
  return { project, inClone: (...command: string[]) => run(project, command, { HOME: home }) };
}

test('a TypeScript project installs at most 30 MB besides the compiler, and passes its tests and those of the guides', async () => {
  const { project, inClone } = await cloneNewProject('typescript', ['npm', 'install', '--package-lock-only']);
  await inClone('npm', 'ci');
  const used = await inClone('du', '-sk', '--exclude=typescript', '--exclude=@typescript', 'node_modules');
  expect(Number.parseInt(used, 10) * 1024).toBeLessThan(30e6);
  expect(await inClone('find', 'node_modules', '-name', '*.node')).toBe('');
  expect(writeGuideFiles('ts', project)).toHaveLength(4);
  expect(await inClone('npm', 'test')).toMatch(/pass 4\n.*fail 0/);
  for (const entry of ['ampmesh', 'ampmesh/client']) {
    const exported = `console.log(JSON.stringify(Object.keys(await import('${entry}'))))`;
    expect(JSON.parse(await inClone(process.execPath, '--input-type=module', '-e', exported))).toEqual(
      Object.keys(await import(entry)).sort(),
    );
  }
}, 300_000);

test('a Python project passes its test, and does not hide the package `agents`', async () => {
  const { project, inClone } = await cloneNewProject('python');
  expect(readdirSync(project)).not.toContain('agents.py');
  // A version manager such as pyenv needs its own home folder to find Python.
  await run(project, ['python3', '-m', 'venv', '.venv']);
  await inClone('.venv/bin/pip', 'install', '--no-compile', '-r', 'requirements.txt');
  const command = `--ampmesh-command=${ampmesh.map((word) => JSON.stringify(word)).join(' ')}`;
  expect(await inClone('.venv/bin/pytest', '-q', command)).toContain('1 passed');
  const installed = await inClone('.venv/bin/pip', 'show', '--files', 'ampmesh');
  for (const name of readdirSync(fromRoot('python/ampmesh')).filter((entry) => entry !== '__pycache__')) {
    expect(installed).toContain(`ampmesh/${name}`);
  }
}, 300_000);
