/** The releases that `cluster up --install` has put on a host. Hosts may share their home folder, so each has its own links. */
import {
  existsSync,
  globSync,
  lstatSync,
  mkdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  symlinkSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { homedir, hostname } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { commandFlags, sharedFolder } from '../../../node/internal.ts';

const place = '.local/share/ampmesh-releases';

/** Paths for use in a command, which the host's shell expands. */
export const releasesWord = `"$HOME"/${place}`;
export const currentWord = `${releasesWord}/"current-$(uname -n)"`;
export const toCommand = (folderWord: string) =>
  `${folderWord}/node ${commandFlags().join(' ')} ${folderWord}/ampmesh/cli/ampmesh.js`;

const launcherFile = () => join(homedir(), '.local/bin/ampmesh');
export const isInstalledRelease = () => process.execPath.includes(`/${place}/`);

const readLink = (path: string) => lstatSync(path, { throwIfNoEntry: false }) && readlinkSync(path);

/** Makes this release the host's own. The previous one stays, for processes that still run from it, and for a rollback. */
export function selectRelease(id: string): void {
  const folder = join(homedir(), place);
  const current = join(folder, `current-${hostname()}`);
  const previous = join(folder, `previous-${hostname()}`);
  const replaced = readLink(current);
  const outdated = readLink(previous);
  if (replaced === id) return;

  if (replaced !== undefined) relink(previous, replaced);
  relink(current, id);
  writeLauncher();

  const used = globSync('{current,previous}-*', { cwd: folder }).map((link) => readLink(join(folder, link)));
  if (outdated !== undefined && !used.includes(outdated)) {
    rmSync(join(folder, basename(outdated)), { recursive: true, force: true });
  }
}

/** Deletes the releases and their command, unless another machine uses this home folder. Returns a sentence if there are any. */
export function removeReleases(): string | undefined {
  const folder = join(homedir(), place);
  if (!existsSync(folder)) return undefined;
  const isUsed = globSync(['service.yaml', 'hosts/*.up'], { cwd: sharedFolder() }).length > 0;
  if (isUsed || process.env.AMPMESH_HOME !== undefined) {
    return `The releases in ${folder} stay, because another machine or service may use them.`;
  }

  if (existsSync(launcherFile()) && readFileSync(launcherFile(), 'utf8').includes(currentWord)) {
    rmSync(launcherFile());
  }
  rmSync(folder, { recursive: true });
  return `The releases in ${folder} are deleted.`;
}

function relink(path: string, target: string): void {
  if (readLink(path) !== undefined) unlinkSync(path);
  symlinkSync(target, path);
}

/** The user's own `ampmesh` is never replaced. A renamed host has no link yet, and takes the newest. */
function writeLauncher(): void {
  const file = launcherFile();
  if (lstatSync(file, { throwIfNoEntry: false }) !== undefined) return;
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(
    file,
    `#!/bin/sh\nrelease=${currentWord}\n[ -e "$release" ] || release=$(ls -dt ${releasesWord}/current-* | head -n 1)\nexec ${toCommand('"$release"')} "$@"\n`,
    { mode: 0o755 },
  );
}
