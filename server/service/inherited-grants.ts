/**
 * Records which settings of the state file an upgrade has written, as opposed to their owner. `ampmesh doctor` lists these
 * grants, and `ampmesh access tighten` narrows them.
 */
import { existsSync, readFileSync } from 'node:fs';
import { homeFolder } from '../../node/local/home-folder.ts';
import { writePrivateFile } from '../../node/local/private-file.ts';

export interface InheritedGrants {
  /** The names that were added to the part's `secrets`. */
  readonly secrets?: readonly string[] | undefined;
  /** The part got `budget: none`. */
  readonly budget?: true | undefined;
  /** The part got `open: true`. */
  readonly open?: true | undefined;
}

/** A service has this file once its state file states every grant. */
export const inheritedGrantsFile = () => homeFolder('service', 'inherited-grants.json');

/** By the name of the part. */
export function readInheritedGrants(): ReadonlyMap<string, InheritedGrants> {
  const text = existsSync(inheritedGrantsFile()) ? readFileSync(inheritedGrantsFile(), 'utf8') : '[]';
  return new Map(JSON.parse(text));
}

export function writeInheritedGrants(grants: ReadonlyMap<string, InheritedGrants>): void {
  writePrivateFile(inheritedGrantsFile(), JSON.stringify([...grants]));
}

/** Notes that the owner has decided on these grants of a part, or without them on all. */
export function settleGrants(part: string, settled?: InheritedGrants): void {
  const all = new Map(readInheritedGrants());
  const earlier = all.get(part);
  if (earlier === undefined) return;

  if (settled === undefined) {
    all.delete(part);
  } else {
    all.set(part, {
      secrets: earlier.secrets?.filter((name) => !settled.secrets?.includes(name)),
      budget: settled.budget ? undefined : earlier.budget,
      open: settled.open ? undefined : earlier.open,
    });
  }
  writeInheritedGrants(all);
}
