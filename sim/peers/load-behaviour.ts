/** The result of loading a behaviour file, for a simulated run or for real agents. */
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import { AmpError } from '../../protocol/errors.ts';
import {
  type BehaviourFactory,
  type BehaviourSettings,
  findBehaviourFault,
  fitSettings,
} from '../../protocol/programs/behaviour.ts';

export type ReadBehaviour =
  | { readonly ok: true; readonly value: BehaviourFactory }
  /** `problem` is one sentence without a full stop that names the error and its line. */
  | { readonly ok: false; readonly problem: string };

const require = createRequire(import.meta.url);

/**
 * Synchronously loads a module whose default export is a behaviour factory. Relative paths are resolved from the
 * working directory. The agents that the factory returns are validated when it is called.
 */
export function readBehaviour(path: string, given: BehaviourSettings = {}): ReadBehaviour {
  const whole = resolve(path);
  if (!existsSync(whole)) return { ok: false, problem: `there is no file ${path}` };
  let loaded: Readonly<Record<string, unknown>>;
  try {
    loaded = require(whole);
  } catch (error) {
    return { ok: false, problem: `${path} cannot be loaded: ${describeFault(error, whole)}` };
  }
  const make = loaded.default;
  if (make === undefined) return { ok: false, problem: `${path} has no default export` };
  if (typeof make !== 'function') {
    return { ok: false, problem: `the default export of ${path} is not a function` };
  }
  if (typeof loaded.makeEnvironment === 'function') {
    return {
      ok: false,
      problem: `${path} exports \`makeEnvironment\`, which works only in a simulation, because real agents cannot share an object`,
    };
  }
  const fitted = fitSettings(loaded.settings, given);
  if ('fault' in fitted) return { ok: false, problem: `${path} ${fitted.fault}` };
  return { ok: true, value: checkMade(path, make as BehaviourFactory, fitted.settings) };
}

/** @throws AmpError AMP-1506 */
export function loadBehaviour(path: string, given?: BehaviourSettings): BehaviourFactory {
  const read = readBehaviour(path, given);
  if (!read.ok) throw new AmpError('AMP-1506', `${read.problem.replace(/^there/, 'There')}.`, { path });
  return read.value;
}

function checkMade(path: string, make: BehaviourFactory, settings: BehaviourSettings): BehaviourFactory {
  return (index, agentCount) => {
    const made = make(index, agentCount, settings);
    const fault = findBehaviourFault(made);
    if (fault !== undefined) {
      throw new AmpError('AMP-1506', `The default export of ${path} ${fault}.`, { path });
    }
    return made;
  };
}

/** The error's first line, with its location in the file if the stack has one. */
function describeFault(error: unknown, path: string): string {
  if (!(error instanceof Error)) return String(error);
  const at = error.stack?.split(`${path}:`)[1]?.match(/^\d+(?::\d+)?/)?.[0];
  return `${error.message.split('\n')[0]}${at === undefined ? '' : ` (line ${at.replace(':', ', column ')})`}`;
}
