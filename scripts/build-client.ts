/**
 * Builds `ampmesh-client`, the small npm package with `ampmesh`, `ampmesh/client` and `ampmesh/testing`. A project
 * installs it under the name `ampmesh`, so its imports are the same as with the whole package.
 *
 * Usage: node scripts/build-client.ts FILE.tgz
 */
import { execFileSync } from 'node:child_process';
import {
  copyFileSync,
  existsSync,
  globSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join, posix } from 'node:path';
import { build } from 'esbuild';
import { packTarball } from '../cli/agent/dev/archives.ts';
import { readPackageInfo } from '../node/package-info.ts';
import { withoutUnusedLibraries } from '../sim/services/bundle-services.ts';
import { describeBundle } from './describe-bundle.ts';
import { entryPoints } from './entry-points.ts';

const { root } = readPackageInfo();
const entries = entryPoints.filter(({ bundle, isForBrowsers }) => isForBrowsers || bundle === 'testing');
/** Programs pass their own schemas and documents to the client, so these libraries are shared with them. */
const shared = ['yjs', 'zod'];

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-client-'));
try {
  await bundleCode();
  const files = ['lib/*', 'LICENSE', 'package.json'].flatMap((pattern) => globSync(pattern, { cwd: folder }));
  const code = files.map((path) => [path.replaceAll('\\', '/'), readFileSync(join(folder, path))] as const);
  const packed = [...code, ...buildTypes()].sort(([a], [b]) => (a < b ? -1 : 1));
  writeFileSync(process.argv[2]!, packTarball(packed.map(([path, bytes]) => [`package/${path}`, bytes])));
} finally {
  rmSync(folder, { recursive: true, force: true });
}

async function bundleCode(): Promise<void> {
  const { metafile } = await build({
    absWorkingDir: root,
    entryPoints: entries.map(({ source, bundle }) => ({ in: `${source}.ts`, out: bundle })),
    outdir: join(folder, 'lib'),
    metafile: true,
    bundle: true,
    splitting: true,
    platform: 'node',
    format: 'esm',
    target: 'node26',
    minifyWhitespace: true,
    minifySyntax: true,
    charset: 'utf8',
    // Node.js prints the whole line in which an uncaught error was made.
    lineLimit: 160,
    legalComments: 'none',
    external: [...shared, ...withoutUnusedLibraries.external],
    alias: withoutUnusedLibraries.alias,
    // The test mesh has a CommonJS library, which asks for Node's modules. An import would not load in a browser.
    banner: { js: 'const require = globalThis.process?.getBuiltinModule;' },
    logLevel: 'error',
  });
  const used = Object.values(metafile.outputs).flatMap(({ inputs }) => Object.keys(inputs));
  describeBundle(
    used.map((path) => join(root, path)),
    join(folder, 'lib'),
  );
  copyFileSync(join(root, 'LICENSE'), join(folder, 'LICENSE'));
  const { version, license, engines, dependencies } = JSON.parse(
    readFileSync(join(root, 'package.json'), 'utf8'),
  );
  const manifest = {
    name: 'ampmesh-client',
    description: 'The client and the test mesh of ampmesh, a peer-to-peer mesh for AI agents',
    version,
    license,
    engines,
    type: 'module',
    sideEffects: false,
    exports: Object.fromEntries(
      entries.map(({ subpath, source, bundle }) => [
        subpath,
        { types: `./types/${nameTypes(source)}.d.ts`, default: `./lib/${bundle}.js` },
      ]),
    ),
    dependencies: Object.fromEntries(shared.map((name) => [name, dependencies[name]])),
  };
  writeFileSync(join(folder, 'package.json'), `${JSON.stringify(manifest, null, 2)}\n`);
}

/** All declarations share one folder, because each of a hundred folders would take a block of the disk. */
function nameTypes(source: string): string {
  return source.replaceAll('/', '.');
}

/** Returns the declaration files that the entry points import, directly or not, with their paths in the package. */
function buildTypes(): readonly (readonly [string, Buffer])[] {
  const tsc = [join(root, 'node_modules/typescript/bin/tsc'), '-p', 'tsconfig.client.json'];
  execFileSync(process.execPath, [...tsc, '--outDir', join(folder, 'types')], {
    cwd: root,
    stdio: 'inherit',
  });
  const locate = (source: string) => join(folder, 'types', `${source}.d.ts`);
  const reached = new Set(entries.map(({ source }) => source));
  const files: [string, Buffer][] = [];
  for (const source of reached) {
    const text = readFileSync(locate(source), 'utf8')
      // The compiler indents by four spaces, and inferred types are deeply nested.
      .replaceAll(/^(?: {4})+/gm, (spaces) => '\t'.repeat(spaces.length / 4))
      .replaceAll(/["'](\.[^"']+)\.[jt]s["']/g, (specifier, relative: string) => {
        const target = posix.join(source, '..', relative);
        if (!existsSync(locate(target))) return specifier;
        reached.add(target);
        return `'./${nameTypes(target)}.js'`;
      });
    files.push([`types/${nameTypes(source)}.d.ts`, Buffer.from(text)]);
  }
  return files;
}
