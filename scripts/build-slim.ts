/**
 * `npm run slim -- FOLDER/ampmesh-VERSION.tgz` writes `ampmesh-slim-VERSION.tgz` beside that result of `npm pack`. It has
 * every command and entry point. The JavaScript libraries are bundled, and the native ones are optional peers.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { globSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { optionalLibraries } from '../node/optional-libraries.ts';
import { readPackageInfo } from '../node/package-info.ts';
import { browserFolders } from './browser-folders.ts';
import { buildCommand } from './build-command.ts';
import { entryPoints } from './entry-points.ts';

/** Programs share the first two with the client. A process finds the others by their names. */
const installed = [
  'yjs',
  'zod',
  '@e965/xlsx',
  'unpdf',
  'quickjs-emscripten-core',
  '@jitl/quickjs-wasmfile-release-sync',
];

const { version } = readPackageInfo();
const packed = resolve(process.argv[2] ?? '');
assert(packed.endsWith(`ampmesh-${version}.tgz`), `Name the file ampmesh-${version}.tgz of "npm pack".`);

const scratch = mkdtempSync(join(tmpdir(), 'ampmesh-slim-'));
const folder = join(scratch, 'package');
const dist = join(folder, 'dist');
try {
  execFileSync('tar', ['-xzf', packed, '-C', scratch]);
  const manifest = toSlimManifest(readFileSync(join(folder, 'package.json'), 'utf8'));

  remove(['node_modules', 'dist/chunks']);
  await buildCommand(folder, false, true);
  // This folder holds only links into the clone, which must not be packed.
  remove(['dist/node_modules']);
  replaceUnbundledClient();
  writeFileSync(join(folder, 'package.json'), manifest);

  const slim = join(dirname(packed), `ampmesh-slim-${version}.tgz`);
  execFileSync('tar', ['-czf', slim, '-C', scratch, 'package']);
} finally {
  rmSync(scratch, { recursive: true, force: true });
}

function remove(patterns: readonly string[]): void {
  for (const path of globSync([...patterns], { cwd: folder })) {
    rmSync(join(folder, path), { recursive: true });
  }
}

/** Browsers and the simulator get the bundle of `ampmesh-client`, because the unbundled client's libraries are absent. */
function replaceUnbundledClient(): void {
  remove(browserFolders.map((name) => `dist/${name}/**/*.js`));
  execFileSync('tar', ['-xzf', 'ampmesh-client.tgz', 'package/lib'], { cwd: dist });
  renameSync(join(dist, 'package/lib'), join(dist, 'bundled-client'));
  remove(['dist/package']);

  for (const { source, bundle } of entryPoints.filter(({ isForBrowsers }) => isForBrowsers)) {
    writeFileSync(join(dist, `${source}.js`), `export * from './bundled-client/${bundle}.js';\n`);
  }
}

function toSlimManifest(text: string): string {
  const { name, scripts, files, overrides, allowScripts, bundleDependencies, optionalDependencies, ...kept } =
    JSON.parse(text);
  const versions: Record<string, string> = { ...kept.dependencies, ...optionalDependencies };
  const pick = (names: readonly string[]) => Object.fromEntries(names.map((name) => [name, versions[name]]));
  const peerDependencies = { ...kept.peerDependencies, ...pick(Object.keys(optionalLibraries)) };

  const slim = {
    name: `${name}-slim`,
    ...kept,
    dependencies: pick(installed),
    peerDependencies,
    peerDependenciesMeta: Object.fromEntries(
      Object.keys(peerDependencies).map((key) => [key, { optional: true }]),
    ),
  };
  return `${JSON.stringify(slim, null, 2)}\n`;
}
