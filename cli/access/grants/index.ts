/**
 * The grants that an upgrade has kept, although a new mesh would not have them. `ampmesh doctor` lists them, and
 * `ampmesh access tighten` narrows them. To add a kind, write a function that finds them, and add it to `finders`.
 */
import type { OperatorFlags } from '../../connect/operator-calls.ts';
import { findOpenMesh } from './open-mesh.ts';
import { findOpenStates } from './open-states.ts';
import { findPartGrants } from './part-grants.ts';
import type { WideGrant } from './wide-grant.ts';

export type { WideGrant };

const finders: readonly ((flags: OperatorFlags) => Promise<readonly WideGrant[]>)[] = [
  findPartGrants,
  findOpenMesh,
  findOpenStates,
];

/** Needs a running node on this machine. */
export async function listWideGrants(flags: OperatorFlags): Promise<readonly WideGrant[]> {
  // `json` silences the note that names the node.
  const found = await Promise.all(finders.map((find) => find({ ...flags, json: true })));
  return found.flat();
}
