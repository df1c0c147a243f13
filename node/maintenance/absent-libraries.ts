/** Reports the optional libraries that this installation lacks, and what each costs. */
import type { Problem } from '../adapters/peers/index.ts';
import { listAbsentLibraries } from '../optional-libraries.ts';

export function noteAbsentLibraries(): readonly Problem[] {
  return listAbsentLibraries().map(({ what, todo }) => ({ kind: 'library', level: 'note', what, todo }));
}
