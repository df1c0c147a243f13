/** Only a host loads a project's code, so it applies the deployer's guards before the agents of a new version join. */
import type { Loaded } from '../../launch/host/host-protocol.ts';
import type { Guards } from '../plan/plan.ts';

type Declared = Pick<Loaded, 'names' | 'skills'>;

/** Another deployment with one of these names would get a part of this one's work. */
export function listNames({ names, skills = [] }: Declared, environment: string): string[] {
  const all = [...names.map((name) => `agent ${name}`), ...skills.map(({ name }) => `skill ${name}`)];
  return all.map((name) => (environment === '' ? name : `${name}~${environment}`));
}

/** Returns why these agents may not start. */
export function findRefusal(guards: Guards, declared: Declared, environment: string): string | undefined {
  const names = listNames(declared, environment);
  const taken = guards.takenNames.find(({ name }) => names.includes(name));
  if (taken?.isAgent) {
    return `The running agent ${taken.by} also has the ${taken.name}, so each would get a part of the calls. Stop it first, for an added one with "ampmesh remove". To allow it, add --share-names.`;
  }
  if (taken !== undefined) {
    return `The deployment ${taken.by} also has the ${taken.name}, so each would get a part of the other's work. Rename one, or use --environment. To allow it, add --share-names.`;
  }

  for (const { state } of declared.skills ?? []) {
    const stored = guards.storedStates.find(({ name }) => name === state?.name);
    if (state !== undefined && stored !== undefined && state.version < stored.version) {
      return `The state ${state.name} has keys of version ${stored.version}, whose calls would fail with this code's version ${state.version}. Deploy code that can read them. To deploy it anyway, add --force.`;
    }
  }
  return undefined;
}
