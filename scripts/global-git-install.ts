/**
 * Makes `npm install --global git+…` work. To prepare a clone, npm runs a second `npm install` in it, which inherits
 * `--global`. So that one installs no build tools. Instead it replaces the folder that the first npm is filling with a link
 * to the temporary clone.
 *
 * Dependencies that the first npm unpacked meanwhile would be lost, with a warning for each file. But npm unpacks a package
 * that has `bundleDependencies` before all others. That is the only reason why package.json bundles one small library.
 */
import { execSync } from 'node:child_process';
import { lstatSync, mkdirSync, readlinkSync, realpathSync, unlinkSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';

const {
  npm_config_global: isGlobal,
  npm_config_location: location,
  npm_config_global_prefix: prefix = '',
} = process.env;
const target = join(prefix, process.platform === 'win32' ? '' : 'lib', 'node_modules', 'ampmesh');

export const isGlobalGitInstall = (clone: string) =>
  (isGlobal === 'true' || location === 'global') && /git-clone\w*[\\/]?$/.test(clone);

/** npm runs `prepare` twice: in the second npm, and then in the first, which packs the clone afterwards. */
export async function prepareGlobalGitInstall(clone: string, build: () => Promise<void>): Promise<void> {
  if (process.env._PACOTE_NO_PREPARE_ !== undefined) {
    const isLink = lstatSync(target, { throwIfNoEntry: false })?.isSymbolicLink() === true;
    if (
      isLink &&
      realpathSync(resolve(realpathSync(dirname(target)), readlinkSync(target))) === realpathSync(clone)
    ) {
      unlinkSync(target);
    }
    mkdirSync(target, { recursive: true });
    return;
  }
  execSync(
    'npm ci --include=dev --global=false --location=project --prefix=. --ignore-scripts --no-audit --no-fund',
    { cwd: clone, stdio: 'inherit' },
  );
  await build();
}
