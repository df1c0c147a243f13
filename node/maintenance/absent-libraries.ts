/** Reports the optional libraries that this node lacks, and what each costs. */
import type { Problem } from '../adapters/peers/index.ts';
import { listAbsentLibraries, type OptionalLibrary } from '../optional-libraries.ts';

/** The other libraries are loaded when they are first needed. */
const loadedAtStart: readonly OptionalLibrary[] = ['onnxruntime-node', 'sodium-native', 'node-datachannel'];

/** Call this when the node starts. Returns the function that lists the notes. */
export function watchLibraries(): () => readonly Problem[] {
  const unloaded = listAbsentLibraries().filter(({ name }) => loadedAtStart.includes(name));

  return () => {
    const absent = listAbsentLibraries();
    const late = unloaded
      .filter(({ name }) => absent.every((library) => library.name !== name))
      .map(({ name }) => ({
        what: `The library ${name} was installed after this node had started, so the node does not use it.`,
        todo: 'Restart the node. For the service, run "ampmesh down" and then "ampmesh up".',
      }));
    return [...absent, ...late].map(({ what, todo }) => ({ kind: 'library', level: 'note', what, todo }));
  };
}
