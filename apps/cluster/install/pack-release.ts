/** Packs this installation with its libraries and its Node.js, for hosts that have neither. */
import { execFile, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  existsSync,
  globSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join, relative } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { optionalLibraries, readPackageInfo } from '../../../node/internal.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { toCommand } from './installed-releases.ts';

type Compressor = 'gzip' | 'zstd';

export interface Release {
  /** The version, and a digest of the program. */
  readonly id: string;
  /** Whether this machine has zstd, which takes a fraction of gzip's time. */
  readonly hasZstd: boolean;
  /** Resolves with the path of a compressed tar file, which has `ID/node`, `ID/bin/ampmesh` and `ID/ampmesh/`. It is made at the first call. */
  pack(compressor: Compressor): Promise<string>;
}

const ownEntries = [
  'package.json',
  'cli/ampmesh.js',
  'dist',
  'deploy',
  'docs',
  'examples',
  'protocol/schema',
  'python/ampmesh',
  'python/pyproject.toml',
  'LICENSE',
];
/** ONNX Runtime and libsodium have binaries for all of these. */
const platforms = ['android', 'darwin', 'ios', 'linux', 'win32'];
const processors = ['arm64', 'x64'];

const readManifest = (folder: string) => JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));

/**
 * `scratch` is a folder that the caller removes.
 * @param unpacked the result of `npm pack`, in place of this installation's own files
 */
export async function prepareRelease(scratch: string, unpacked?: string): Promise<Release> {
  const { root, version } = readPackageInfo();
  const releaseRoot = unpacked ?? root;
  const built = await buildIfClone(releaseRoot, join(scratch, 'build'));
  const libraries = placeLibraries(root);
  const id = `${version}-${digestProgram(join(built, 'dist'), [...libraries.values()])}`;

  /** tar follows the links, so nothing is copied twice. */
  function link(target: string, ...place: readonly string[]): void {
    const path = join(scratch, id, ...place);
    mkdirSync(dirname(path), { recursive: true });
    if (existsSync(target)) symlinkSync(target, path);
  }

  function linkAll(): void {
    link(process.execPath, 'node');
    // Node.js has its licence above `bin`, and npm's package `node` in a package for each platform.
    const above = join(process.execPath, '../..');
    const [licence] = globSync('{.,node_modules/node-*}/LICENSE', { cwd: above });
    if (licence !== undefined) link(join(above, licence), 'node.LICENSE');
    mkdirSync(join(scratch, id, 'bin'));
    const launcher = `#!/bin/sh\nrelease=$(dirname "$(readlink -f "$0")")/..\nexec ${toCommand('"$release"')} "$@"\n`;
    writeFileSync(join(scratch, id, 'bin/ampmesh'), launcher, { mode: 0o755 });

    for (const entry of ownEntries) {
      link(join(entry === 'dist' ? built : releaseRoot, entry), 'ampmesh', entry);
    }
    for (const [place, folder] of libraries) {
      for (const entry of readdirSync(folder)) {
        if (entry !== 'node_modules') link(join(folder, entry), 'ampmesh', place, entry);
      }
    }
  }

  async function writeArchive(compressor: Compressor): Promise<string> {
    const archive = join(scratch, `release.tar.${compressor}`);
    const options = [
      `--use-compress-program=${compressor} -1`,
      ...listUnused().map((path) => `--exclude=${path}`),
    ];
    await promisify(execFile)('tar', ['-chf', archive, ...options, '-C', scratch, id]);
    return archive;
  }

  const archives = new Map<Compressor, Promise<string>>();
  return {
    id,
    hasZstd: spawnSync('zstd', ['--version']).status === 0,
    pack(compressor) {
      if (archives.size === 0) linkAll();
      if (!archives.has(compressor)) archives.set(compressor, writeArchive(compressor));
      return archives.get(compressor)!;
    },
  };
}

/** Patterns of tar for the files that no host loads. */
function listUnused(): string[] {
  const otherPlatforms = platforms.filter((platform) => platform !== process.platform);
  const otherProcessors = processors.filter((processor) => processor !== process.arch);
  return [
    ...['*.js.map', '*.[cm]js.map', '*ts.map', '*.d.ts', 'ampmesh/dist/node_modules', '__pycache__'],
    // Node.js runs no TypeScript inside `node_modules`.
    ...['node_modules/*.ts', '*.d.[cm]ts', 'node_modules/*/CHANGELOG.md'],
    ...otherPlatforms.flatMap((platform) => [`prebuilds/${platform}-*`, `napi-v3/${platform}`]),
    ...otherProcessors.flatMap((processor) => [`prebuilds/*-${processor}`, `napi-v3/*/${processor}`]),
  ];
}

/** Returns the folder that has `dist`: `root` itself for an installed package, and `folder` for a clone. */
export async function buildIfClone(root: string, folder: string): Promise<string> {
  const script = join(root, 'scripts/build-command.ts');
  if (!existsSync(script)) return root;
  const { buildCommand } = await import(pathToFileURL(script).href);
  await buildCommand(folder, true);
  return folder;
}

/**
 * The installed folder of each library that the package needs, by its place in a flat `node_modules`. So the layout of the
 * package manager does not matter.
 * @throws AmpError AMP-1502 if one is missing
 */
export function placeLibraries(root: string): Map<string, string> {
  const places = new Map<string, string>();
  // `owners` are the places in whose `node_modules` Node.js looks, the nearest first.
  const packages = [{ folder: root, owners: [''] }];

  for (const { folder, owners } of packages) {
    for (const [name, installed] of findDependencies(folder)) {
      const visible = owners.map((owner) => places.get(join(owner, 'node_modules', name))).find(Boolean);
      if (visible === installed) continue;

      const above = visible === undefined ? [''] : owners;
      const place = join(above[0]!, 'node_modules', name);
      places.set(place, installed);
      packages.push({ folder: installed, owners: [place, ...above] });
    }
  }
  return places;
}

function* findDependencies(folder: string): Generator<[name: string, folder: string]> {
  const {
    dependencies = {},
    optionalDependencies = {},
    peerDependencies = {},
    peerDependenciesMeta = {},
  } = readManifest(folder);
  // The native libraries are optional peers of `ampmesh-slim`, and the hosts get those that are installed.
  const isWanted = (name: string) => !peerDependenciesMeta[name]?.optional || name in optionalLibraries;
  const peers = Object.keys(peerDependencies).filter(isWanted);
  const searched = createRequire(join(folder, 'package.json')).resolve.paths('library')!;

  for (const name of [...Object.keys({ ...dependencies, ...optionalDependencies }), ...peers]) {
    const found = searched.find((folder) => existsSync(join(folder, name, 'package.json')));
    if (found !== undefined) {
      yield [name, realpathSync(join(found, name))];
    } else if (name in dependencies && !(name in optionalDependencies)) {
      throw new AmpError('AMP-1502', `This installation cannot be copied, because ${folder} lacks ${name}.`);
    }
  }
}

function digestProgram(dist: string, libraries: readonly string[]): string {
  const digest = createHash('sha256').update(`${process.version} ${process.platform} ${process.arch}`);
  for (const { name, version } of libraries.map(readManifest)) digest.update(`${name}@${version}`);

  const files = readdirSync(dist, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name));
  for (const file of files.sort()) digest.update(relative(dist, file)).update(readFileSync(file));
  return digest.digest('hex').slice(0, 12);
}
