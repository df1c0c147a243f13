/** `host.json` in a data folder names the machine on which its node last ran, so that a copy can recognise itself. */
import { existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { AmpError } from '../../protocol/errors.ts';
import { machineName } from './home-folder.ts';
import { hashMachineId, isContainer, isOnNetwork, readBootId } from './host-facts.ts';
import { writePrivateFile } from './private-file.ts';

const bindingSchema = z.object({
  format: z.literal(1),
  name: z.string(),
  machineId: z.string().optional(),
  bootId: z.string(),
  /** The folder's inode and time of creation. A copy of its files has others. */
  folder: z.string(),
  /** When the node last found itself in another folder or on another machine. */
  movedAtMs: z.number().optional(),
  /** Set once the node is known to be a copy. It tells the copies of one node apart. */
  copyId: z.string().optional(),
});
export type HostBinding = z.infer<typeof bindingSchema>;

export const bindingFileOf = (data: string) => join(data, 'host.json');

export function describeHost(data: string): HostBinding {
  const { ino, birthtimeMs } = statSync(data);
  const folder = `${ino} ${birthtimeMs}`;
  return { format: 1, name: machineName(), machineId: hashMachineId(), bootId: readBootId(), folder };
}

/** @throws AmpError AMP-1524 if the file is damaged */
export function readBinding(data: string): HostBinding | undefined {
  const file = bindingFileOf(data);
  if (!existsSync(file)) return undefined;
  try {
    return bindingSchema.parse(JSON.parse(readFileSync(file, 'utf8')));
  } catch (cause) {
    throw new AmpError('AMP-1524', `${file} cannot be read.`, { file }, cause, 'Delete it.');
  }
}

export function saveBinding(data: string, binding: HostBinding): void {
  writePrivateFile(bindingFileOf(data), `${JSON.stringify(binding)}\n`);
}

/**
 * A renamed machine keeps its id, and a rebuilt one its name. A new container changes both, but has the very same folder.
 * @param isMounted the folder is on a network, or this is a container. A copy of a whole disk keeps its inodes too.
 */
export function isOtherHost(before: HostBinding, now: HostBinding, isMounted: boolean): boolean {
  if (before.machineId === undefined || now.machineId === undefined) return false;
  if (before.machineId === now.machineId || before.name === now.name) return false;
  const isSameStorage = before.folder === now.folder && (isMounted || before.bootId === now.bootId);
  return !isSameStorage;
}

/** Whether the node last ran in another folder or on another machine. Only its neighbours know if the original runs. */
export function hasMoved(data: string): boolean {
  const before = readBinding(data);
  return before !== undefined && isOtherPlace(before, describeHost(data));
}

function isOtherPlace(before: HostBinding, now: HostBinding): boolean {
  return before.folder !== now.folder || before.machineId !== now.machineId || before.name !== now.name;
}

/** The binding of a node that starts now. A move stays on record, because the original may start much later. */
export function renewBinding(data: string): HostBinding {
  const before = readBinding(data);
  const now = describeHost(data);
  if (before === undefined) return now;

  const isSameVolume = before.folder === now.folder && (isContainer() || isOnNetwork(data));
  // A clone's clock may not be set yet.
  if (isOtherPlace(before, now) && !isSameVolume) {
    return { ...now, movedAtMs: Math.max(Date.now(), (before.movedAtMs ?? 0) + 1) };
  }
  return before.movedAtMs === undefined ? now : { ...now, movedAtMs: before.movedAtMs };
}

/** Whether the key in this data folder belongs to another machine's node. */
export function isCopiedFolder(data: string): boolean {
  const before = readBinding(data);
  if (before === undefined) return false;
  return (
    before.copyId !== undefined || isOtherHost(before, describeHost(data), isContainer() || isOnNetwork(data))
  );
}
