/** Finds the compilers and interpreters on the user's `PATH` that lie outside the system's folders. */
import { existsSync, lstatSync, readlinkSync, statSync } from 'node:fs';
import { homedir } from 'node:os';
import { basename, delimiter, dirname, isAbsolute, join, resolve } from 'node:path';

export interface Toolchains {
  /** The programs that were found. */
  readonly programs: readonly string[];
  /** The paths that a sandbox must mount for the toolchains, and the variables that it must set. */
  readonly paths: readonly string[];
  readonly env: Readonly<Record<string, string>>;
}

const names =
  `python python3 pip pytest uv poetry cargo rustc go java mvn gradle ruby bundle php gcc clang make cmake
  pnpm yarn bun deno zig julia ghc`.split(/\s+/);
/** The parts of an installation. The rest can hold secrets, such as `~/.cargo/credentials.toml`. */
const parts = `bin lib lib64 libexec include pkg/tool pkg/include go.env VERSION conf/security pyvenv.cfg
  shims versions version installs plugins pyenv.d rbenv.d`.split(/\s+/);

export function findToolchains(systemPaths: readonly string[]): Toolchains {
  const home = homedir();
  const folders = (process.env.PATH ?? '').split(delimiter).filter(isAbsolute);
  const isOwn = (path: string) => !systemPaths.some((systemPath) => path.startsWith(`${systemPath}/`));
  const programs = names
    .flatMap(
      (name) =>
        folders
          .map((folder) => join(folder, name))
          .find((path) => existsSync(path) && statSync(path).isFile()) ?? [],
    )
    .filter(isOwn);
  const paths = new Set<string>();
  const steps = new Set(programs);
  for (const path of steps) {
    if (!isOwn(path) || !existsSync(path)) continue;
    if (lstatSync(path).isSymbolicLink()) steps.add(resolve(dirname(path), readlinkSync(path)));
    const root = dirname(dirname(path));
    const isInstallation =
      ['bin', 'shims'].includes(basename(dirname(path))) && ![home, join(home, '.local'), '/'].includes(root);
    // Go compiles its standard library from source.
    const wanted = existsSync(join(root, 'pkg/tool')) ? [...parts, 'src'] : parts;
    for (const installed of isInstallation ? wanted.map((part) => join(root, part)) : [path]) {
      paths.add(installed);
    }
  }
  const env: Record<string, string> = {};
  const rustup = process.env.RUSTUP_HOME ?? join(home, '.rustup');
  if (programs.some((path) => basename(path) === 'cargo') && existsSync(rustup)) {
    env.RUSTUP_HOME = rustup;
    paths.add(rustup);
  }
  for (const name of ['PYENV_VERSION', 'RBENV_VERSION', 'RUSTUP_TOOLCHAIN']) {
    if (process.env[name] !== undefined) env[name] = process.env[name];
  }
  return { programs, paths: [...paths].filter((path) => existsSync(path)), env };
}
