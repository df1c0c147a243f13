/** Remembers the mesh that this machine belongs to, so that no command starts a node in another one by accident. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { AmpError } from '../../protocol/errors.ts';
import { unlessDiskFull } from './disk-space.ts';
import { homeFolder } from './home-folder.ts';
import { writePrivateFile } from './private-file.ts';

/** The latest node of this user that other machines could reach. */
export interface MachineMesh {
  readonly mesh: string;
  readonly data: string;
  readonly config?: string | undefined;
}

export const machineMeshFile = () => homeFolder('last-mesh.json');

export function rememberMachineMesh(known: MachineMesh): void {
  unlessDiskFull(() => writePrivateFile(machineMeshFile(), `${JSON.stringify(known, null, 2)}\n`));
}

/** A node whose data folder was deleted has left its mesh. */
export function readMachineMesh(): MachineMesh | undefined {
  try {
    const known = JSON.parse(readFileSync(machineMeshFile(), 'utf8')) as MachineMesh;
    return existsSync(known.data) ? known : undefined;
  } catch {
    // No such node has run here.
    return undefined;
  }
}

/**
 * The flags of `ampmesh node` that start that node again.
 * @throws AmpError AMP-1503 if its settings were not saved
 */
export function findLastNode(): { readonly data: string; readonly config?: string } | undefined {
  const known = readMachineMesh();
  if (known === undefined) return undefined;
  const { mesh, data, config } = known;
  if (config !== undefined && existsSync(config)) return { data, config };
  if (existsSync(join(data, 'mesh.json'))) return { data };
  throw new AmpError(
    'AMP-1503',
    `This machine belongs to the mesh "${mesh}", but its node is not running and has not saved its settings.`,
    {},
    undefined,
    `Start that node as before. To leave the mesh, delete ${machineMeshFile()}.`,
  );
}
