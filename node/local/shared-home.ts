/** Keeps machines apart that share one home folder, as the hosts of a cluster do. */
import { existsSync, globSync, lstatSync, mkdirSync, readFileSync, readlinkSync } from 'node:fs';
import { homedir, hostname } from 'node:os';
import { basename, dirname, join, resolve } from 'node:path';
import { unlessDiskFull } from './disk-space.ts';
import { homeFolder, hostFolder, machineName, sharedFolder } from './home-folder.ts';
import { isOnNetwork, isOnOwnDisk, readMachineId } from './host-facts.ts';
import { hasNodeElsewhere } from './local-nodes.ts';
import { writePrivateFile } from './private-file.ts';
import { followRename, markBoot } from './renamed-host.ts';

const sqliteBusy = 5;

/** Names the machine that uses the shared folder itself. For that machine, it may be a local disk. */
const ownerFile = () => join(sharedFolder(), 'machine');
/** Beside a machine's own folder, which may be a link that only this machine can follow. */
export const hostMarkFile = () => `${hostFolder()}.up`;
const readText = (file: string) => (existsSync(file) ? readFileSync(file, 'utf8') : '');

export function hasNetworkHome(): boolean {
  return process.env.AMPMESH_HOME === undefined && isOnNetwork(homedir());
}

/** The name or id that a machine must have to start this one's systemd unit. Empty if no other machine reads the unit. */
export function listUnitHosts(): readonly string[] {
  if (isExported() || hasNetworkHome()) return [hostname()];
  const isAlone = listHomes().length <= 1 && isOnOwnDisk(homedir());
  if (isAlone || !existsSync(join(sharedFolder(), 'hosts'))) return [];
  return [hostname()].concat(readMachineId() ?? []);
}

/** The home folders of the machines that have been in a mesh. */
function listHomes(): string[] {
  const marks = globSync('hosts/*.up', { cwd: sharedFolder() });
  const own = marks.map((mark) => join(sharedFolder(), 'hosts', basename(mark, '.up')));
  return existsSync(ownerFile()) ? [sharedFolder(), ...own] : own;
}

function isExported(): boolean {
  const exported = readText('/var/lib/nfs/etab')
    .split('\n')
    .flatMap((line) => /^\/\S*/.exec(line) ?? []);
  return exported.some((path) => `${homedir()}/`.startsWith(path.replace(/\/?$/, '/')));
}

export const ownsSharedFolder = () => readText(ownerFile()) === machineName();

/** Every command begins with this. It gives this machine a folder of its own if the shared one is another's. */
export function separateHost(): void {
  const own = lstatSync(hostFolder(), { throwIfNoEntry: false });
  // A local disk was cleaned.
  if (own?.isSymbolicLink() === true && !existsSync(hostFolder())) {
    mkdirSync(resolve(dirname(hostFolder()), readlinkSync(hostFolder())), { recursive: true, mode: 0o700 });
  }
  if (own !== undefined || ownsSharedFolder()) return;

  const hasOthers = existsSync(ownerFile()) || existsSync(join(sharedFolder(), 'hosts'));
  const mayBeOthers = (home: string) => isOnNetwork(sharedFolder()) || isExported() || isServiceLocked(home);
  if (hasOthers && followRename(listHomes(), mayBeOthers)) return unlessDiskFull(markHostUp);
  if (readText(ownerFile()) === '') return;
  // A machine or container that merely has a new name must keep its data.
  if (hasNetworkHome() || (hasNodeElsewhere() && isServiceLocked(sharedFolder()))) {
    mkdirSync(hostFolder(), { recursive: true, mode: 0o700 });
  }
}

function isServiceLocked(home: string): boolean {
  const { DatabaseSync } = process.getBuiltinModule('node:sqlite');
  const file = join(home, 'service', 'lock.sqlite');
  if (!existsSync(file)) return false;
  const database = new DatabaseSync(file);
  try {
    database.exec('PRAGMA schema_version');
    return false;
  } catch (error) {
    return (error as { errcode?: number }).errcode === sqliteBusy;
  } finally {
    database.close();
  }
}

/** Tells the other machines that this one is in a mesh. */
export function markHostUp(): void {
  const file = existsSync(hostFolder()) ? hostMarkFile() : ownerFile();
  if (readText(file) !== machineName()) writePrivateFile(file, machineName());
  markBoot(homeFolder());
}

/** For a machine with a folder of its own: the machines that have been in a mesh with this home folder. */
export function listHostsUp(): readonly string[] {
  if (!existsSync(hostFolder())) return [];
  const marked = globSync(['hosts/*.up', 'hosts/*/service.yaml'], { cwd: sharedFolder() });
  const hosts = marked.map((path) =>
    path.endsWith('.up') ? basename(path, '.up') : basename(dirname(path)),
  );
  return [...new Set([readText(ownerFile()), ...hosts])].filter(Boolean);
}
