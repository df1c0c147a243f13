/** Validates a scenario with a Python file before its runs. */

import { AmpError } from '../../protocol/errors.ts';
import type { BehaviourSettings } from '../../protocol/programs/behaviour.ts';
import { type BehaviourProgram, readProgram } from '../behaviour/index.ts';
import { PeerWorld } from '../peers/peer-world.ts';
import type { Fail } from '../scenario/model.ts';
import { PythonHost } from './python-host.ts';

interface PythonScenario {
  readonly program?: string;
  readonly settings?: BehaviourSettings;
  readonly population?: unknown;
}

/** A sweep checks the same program at every grid point. */
const loaded = new WeakMap<BehaviourProgram, PythonHost>();

/** @throws AmpError AMP-1905 or AMP-1907 if the file cannot be loaded */
export function checkPython(path: string, scenario: PythonScenario, fail: Fail): void {
  if (scenario.program === undefined) {
    fail(
      'behaviour',
      `${path} is a Python file, which cannot be a behaviour`,
      'Name it under `program`, or run it with `ampmesh agent dev`.',
    );
  }
  if (scenario.population !== undefined) {
    fail(
      'population',
      'a Python program takes no `population`',
      'Create the groups in the file, from `settings`.',
    );
  }

  const read = readProgram(path);
  if (!read.ok) return fail('program', read.problem, '');

  const host = loaded.get(read.value) ?? loadAlone(read.value);
  loaded.set(read.value, host);
  try {
    host.fit(scenario.settings);
  } catch (error) {
    if (!(error instanceof AmpError)) throw error;
    fail('settings', String(error.facts.problem), '');
  }
}

function loadAlone(program: BehaviourProgram): PythonHost {
  const world = new PeerWorld({ seed: 0, peerCount: 1, link: { latency: { kind: 'constant', ms: 1 } } });
  const host = new PythonHost({ program, world, seed: 0 });
  host.close();
  return host;
}
