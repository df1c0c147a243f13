/** The client as a file that a project carries in `vendor/`, so that the project installs on any machine. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parse } from 'smol-toml';
import { readPackageInfo } from '../../../node/package-info.ts';
import { type ArchiveFile, packWheel } from './archives.ts';

interface PyProject {
  readonly project: {
    readonly version: string;
    readonly description: string;
    readonly 'requires-python': string;
    readonly dependencies: readonly string[];
    readonly classifiers: readonly string[];
    readonly 'optional-dependencies': Readonly<Record<string, readonly string[]>>;
    readonly 'entry-points': { readonly pytest11: { readonly ampmesh: string } };
  };
  readonly 'dependency-groups': { readonly dev: readonly string[] };
}

/** The npm package `ampmesh-client`. The published package has it ready, and a clone builds it. */
export function readClientTarball(): ArchiveFile {
  const { root, version } = readPackageInfo();
  const name = `ampmesh-client-${version}.tgz`;
  const script = join(root, 'scripts/build-client.ts');
  if (!existsSync(script)) return [name, readFileSync(join(root, 'dist/ampmesh-client.tgz'))];
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-vendor-'));
  try {
    execFileSync(process.execPath, [script, join(folder, name)]);
    return [name, readFileSync(join(folder, name))];
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** The tested versions of these Python libraries, as in `pydantic==2.7.0`. */
export function listPythonPins(names: readonly string[]): readonly string[] {
  return readPyProject()['dependency-groups'].dev.filter((pin) => names.includes(pin.split('==')[0]!));
}

/**
 * The Python package as a wheel (PEP 427). The package is pure Python, so building it needs neither Python nor a
 * network.
 */
export function buildWheel(): ArchiveFile {
  const { project } = readPyProject();
  const source = join(readPackageInfo().root, 'python/ampmesh');
  const metadata = [
    `Summary: ${project.description}`,
    ...project.classifiers.map((classifier) => `Classifier: ${classifier}`),
    `Requires-Python: ${project['requires-python']}`,
    ...project.dependencies.map((dependency) => `Requires-Dist: ${dependency}`),
    ...Object.entries(project['optional-dependencies']).flatMap(([extra, needs]) => [
      `Provides-Extra: ${extra}`,
      ...needs.map((need) => `Requires-Dist: ${need}; extra == "${extra}"`),
    ]),
  ];
  const files = readdirSync(source, { recursive: true, encoding: 'utf8' })
    .map((name) => name.replaceAll('\\', '/'))
    .filter((name) => /\.(py|typed)$/.test(name))
    .sort()
    .map((name): ArchiveFile => [`ampmesh/${name}`, readFileSync(join(source, name))]);
  const entryPoints = ['[pytest11]', `ampmesh = ${project['entry-points'].pytest11.ampmesh}`];
  return packWheel({
    name: 'ampmesh',
    version: project.version,
    platform: 'any',
    metadata,
    entryPoints,
    files,
  });
}

function readPyProject(): PyProject {
  const text = readFileSync(join(readPackageInfo().root, 'python/pyproject.toml'), 'utf8');
  return parse(text) as unknown as PyProject;
}
