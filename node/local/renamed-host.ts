/** Lets a machine find its home folder again after its name has changed. */
import { existsSync, globSync, readFileSync, renameSync, symlinkSync } from 'node:fs';
import { basename, join } from 'node:path';
import { hostFolder, machineName, sharedFolder } from './home-folder.ts';
import { hashMachineId, isOnOwnDisk, readBootId, readNameSpace } from './host-facts.ts';
import { writePrivateFile } from './private-file.ts';

const markName = join('service', 'last-boot');
const describeBoot = () => [machineName(), hashMachineId() ?? '', readBootId(), readNameSpace()].join('\n');

/** Records which machine uses a home folder. */
export function markBoot(home: string): void {
  const file = join(home, markName);
  if (!existsSync(file) || readFileSync(file, 'utf8') !== describeBoot()) {
    writePrivateFile(file, describeBoot());
  }
}

/**
 * Gives this machine the home folder that it had under another name, and returns whether there was one. A copy of a whole disk
 * gets it too, and its node then recognises the copied key.
 * @param homes those of all machines that have been in a mesh
 * @param mayBeOthers whether another machine may use a folder. The diskless machines of a cluster can all have one id.
 */
export function followRename(homes: readonly string[], mayBeOthers: (home: string) => boolean): boolean {
  const own = homes.filter((home) => wasOwn(home, homes.length === 1, mayBeOthers));
  if (own.length !== 1) return false;

  const home = own[0]!;
  const [before] = readMark(home);
  // The service's unit and settings still name the old path, so leave a link to it.
  if (home !== sharedFolder()) symlinkSync(basename(home), hostFolder());

  const cwd = join(sharedFolder(), 'clusters');
  for (const name of homes.length === 1 ? globSync(`${before}-*`, { cwd }) : []) {
    renameSync(join(cwd, name), join(cwd, machineName() + name.slice(before!.length)));
  }
  return true;
}

function readMark(home: string): string[] {
  const file = join(home, markName);
  return existsSync(file) ? readFileSync(file, 'utf8').split('\n') : [];
}

function wasOwn(home: string, isOnlyHome: boolean, mayBeOthers: (home: string) => boolean): boolean {
  const [, machineId, bootId, nameSpace] = readMark(home);
  if (!bootId) return false;
  const hasSameId = machineId === (hashMachineId() ?? '');
  if (bootId === readBootId()) return hasSameId && nameSpace === readNameSpace();

  if (mayBeOthers(home)) return false;
  if (hasSameId && machineId !== '') return true;
  return isOnlyHome && isOnOwnDisk(sharedFolder());
}
