/** Validates a behaviour before a run: its module must load and must create agents. */
import { createContext, Script } from 'node:vm';
import { AmpError } from '../../protocol/errors.ts';
import type { BehaviourSettings } from '../../protocol/programs/behaviour.ts';
import { RandomStream } from '../clock/random.ts';
import type { BehaviourProgram } from './program.ts';
import { Realm } from './realm.ts';

/** Time limit for loading a module and creating all agents, which normally takes a few milliseconds. */
const makingMsMax = 10_000;
/** An attempt that got less CPU time than this ran on an overloaded machine, and is repeated once with a longer limit. */
const starved = { cpuMs: 2_000, limitMs: 60_000 } as const;

export interface BehaviourFault {
  /** The scenario key to which the error is attributed, or `code` if the scenario is not at fault. */
  readonly key: 'behaviour' | 'settings' | 'code';
  /** The problem as one sentence without a full stop, including file and line. */
  readonly problem: string;
  /** Set if the code threw an error or made a forbidden call. */
  readonly error?: AmpError;
}

/** Cached results by program and settings, because a sweep validates every point of its grid. */
const looked = new WeakMap<BehaviourProgram, Map<string, BehaviourFault | undefined>>();

/**
 * Constructs all agents once and returns the first error, or `undefined` if there is none.
 * @param settings the settings of each agent
 * @param common the settings of the environment
 * @param stepped constructs a stepped model instead. Its `key` identifies the scenario.
 */
export function findFault(
  program: BehaviourProgram,
  settings: readonly BehaviourSettings[],
  common: BehaviourSettings = {},
  stepped?: { readonly key: unknown; make(realm: Realm): unknown },
): BehaviourFault | undefined {
  const known = looked.get(program) ?? new Map<string, BehaviourFault | undefined>();
  looked.set(program, known);
  const key = JSON.stringify([settings, common, stepped?.key]);
  const makeAll = () => {
    const realm = new Realm(program);
    if (stepped !== undefined) return void stepped.make(realm);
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

/** Runs `makeAll`, which calls user code, and returns its error, if any. */
export function tryMaking(
  program: BehaviourProgram,
  agentCount: number,
  makeAll: () => void,
  limitMs = makingMsMax,
): BehaviourFault | undefined {
  const before = process.cpuUsage();
  try {
    // A `vm` timeout is the only way to interrupt an infinite loop in user code.
    new Script('makeAll()').runInContext(createContext({ makeAll }), { timeout: limitMs });
    return undefined;
  } catch (error) {
    if (error instanceof AmpError) {
      const { problem, key } = error.facts;
      if (problem === undefined) return { key: 'code', problem: error.what.replace(/\.$/, ''), error };
      return { key: key === 'settings' || key === 'code' ? key : 'behaviour', problem: String(problem) };
    }
    if ((error as NodeJS.ErrnoException).code !== 'ERR_SCRIPT_EXECUTION_TIMEOUT') throw error;
    const isStarved = limitMs === makingMsMax && process.cpuUsage(before).user / 1_000 < starved.cpuMs;
    if (isStarved) return tryMaking(program, agentCount, makeAll, starved.limitMs);

    const problem = `${program.path} takes over ${makingMsMax / 1000} s to create ${agentCount} agents. Check for an endless loop`;
    return { key: 'code', problem };
  }
}
