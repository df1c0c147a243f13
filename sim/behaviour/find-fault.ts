/** A look at a behaviour before anything is run: can its module be loaded, and does it make agents? */
import { createContext, Script } from 'node:vm';
import type { BehaviourSettings } from '../../protocol/behaviour.ts';
import { AmpError } from '../../protocol/errors.ts';
import { RandomStream } from '../clock/random.ts';
import type { BehaviourProgram } from './program.ts';
import { Realm } from './realm.ts';

/** What loading a module and making all agents may take, ms. Judgement: both take a few. */
const makingMsMax = 10_000;

export interface BehaviourFault {
  /** Of the scenario: what is to be corrected, or what names it. */
  readonly key: 'behaviour' | 'settings';
  /** One sentence without its full stop, with file and line. */
  readonly problem: string;
}

/** By program, then by settings: a sweep asks at every point of its grid. */
const looked = new WeakMap<BehaviourProgram, Map<string, BehaviourFault | undefined>>();

/**
 * `undefined` when all agents can be made.
 * @param settings of each agent
 * @param common the settings that the environment gets
 */
export function findFault(
  program: BehaviourProgram,
  settings: readonly BehaviourSettings[],
  common: BehaviourSettings = {},
): BehaviourFault | undefined {
  const known = looked.get(program) ?? new Map<string, BehaviourFault | undefined>();
  looked.set(program, known);
  const key = JSON.stringify([settings, common]);
  const makeAll = () => {
    const realm = new Realm(program);
    const random = RandomStream.fromSeed(0);
    const agentCount = settings.length;
    realm.makeEnvironment({
      agentCount,
      settings: common,
      random: () => random.unit(),
      every: () => undefined,
    });
    for (const [index, own] of settings.entries()) realm.make(index, agentCount, own);
  };
  if (!known.has(key)) known.set(key, tryMaking(program, settings.length, makeAll));
  return known.get(key);
}

/** What goes wrong in `makeAll`, which runs the user's code. */
export function tryMaking(
  program: BehaviourProgram,
  agentCount: number,
  makeAll: () => void,
): BehaviourFault | undefined {
  try {
    // The one way to end a loop that never does: Node stops whatever runs inside this call.
    new Script('makeAll()').runInContext(createContext({ makeAll }), { timeout: makingMsMax });
    return undefined;
  } catch (error) {
    if (error instanceof AmpError) {
      const { problem = error.message, key } = error.facts;
      return { key: key === 'settings' ? key : 'behaviour', problem: String(problem) };
    }
    if ((error as NodeJS.ErrnoException).code !== 'ERR_SCRIPT_EXECUTION_TIMEOUT') throw error;
    const problem = `${program.path} takes over ${makingMsMax / 1000} s to make ${agentCount} agents: does a loop never end?`;
    return { key: 'behaviour', problem };
  }
}
