/** Loads a user's module so that no variable outlives a run, and maps errors to locations in the user's files. */

import { AmpError } from '../../protocol/errors.ts';
import { fieldsOf } from '../../protocol/fields-of.ts';
import { type BehaviourSettings, fitSettings } from '../../protocol/programs/behaviour.ts';
import { agentMark, listExportedAgents } from '../../protocol/programs/study.ts';
import { CallFailure } from '../llm/index.ts';
import { settingsHook } from './declared-settings.ts';
import { type Exports, ModuleContext } from './module-context.ts';
import { createNodeModules } from './node-modules.ts';
import type { OutsideReader } from './outside.ts';
import { PlaceFinder } from './places.ts';
import type { BehaviourProgram } from './program.ts';
import { enterAgent, leaveAgent, noAgent } from './pulse.ts';

const adviceOnChance = {
  behaviour: 'use `context.nowMs()` for the time and `context.random()` for random numbers',
  rules: 'a rule must be pure, so take random numbers from each candidate’s `lot`',
};
type ModuleKind = keyof typeof adviceOnChance;

export class FreshModule {
  readonly global: ModuleContext['global'];
  readonly #context: ModuleContext;
  readonly #program: BehaviourProgram;
  readonly #places: PlaceFinder;
  readonly #outside: OutsideReader;
  readonly #kind: ModuleKind;
  #exports: Exports = {};
  /** Whether the module exports defined agents instead of a function. */
  exportsAgents = false;
  /** Names the defined agent whose code has failed at a node. */
  nameAgent: (index: number) => string | undefined = () => undefined;
  /** The first forbidden call. It fails the run even if the module catches the error. */
  #refused: AmpError | undefined;

  /**
   * @param outside records the files and environment variables that the module reads
   * @param isReusable whether the caller will call {@link release}
   */
  constructor(
    program: BehaviourProgram,
    outside: OutsideReader,
    isReusable = false,
    kind: ModuleKind = 'behaviour',
  ) {
    this.#kind = kind;
    this.#program = program;
    this.#outside = outside;
    this.#places = new PlaceFinder(program);
    this.#context = ModuleContext.open(program.code, (call) => this.refuse(call), isReusable);
    this.global = this.#context.global;
  }

  /** Call after the run, to let the next one reuse the compiled code. */
  release(): void {
    this.#context.release();
  }

  /** The path given in the scenario. */
  get path(): string {
    return this.#program.path;
  }

  /**
   * Evaluates the module, whose default export must be a function, unless it exports defined agents.
   * @param replaced simulated replacements for exports of Node.js modules, by module name
   * @param given the scenario's settings. Exported agents have no context, so they read these from the module's `settings`.
   * @throws AmpError AMP-1506 if the module exports no function; AMP-1905 or AMP-1907 if it cannot run
   */
  load(replaced: Readonly<Record<string, object>> = {}, given: BehaviourSettings = {}): Exports {
    const { path } = this.#program;
    const hasFunction = () => typeof this.#exports.default === 'function';
    const listMissed = () =>
      Object.keys(given).filter((name) => fieldsOf(this.#exports.settings)[name] !== given[name]);

    // Only afterwards is it known whether a default export is a function, which gets its settings from its context.
    this.#exports = this.evaluate(replaced, (own, exports) => 'default' in exports || override(own, given));
    if ('default' in this.#exports && !hasFunction() && listMissed().length > 0) {
      this.#exports = this.evaluate(replaced, (own) => override(own, given));
    }

    const agents = listExportedAgents(this.#exports);
    this.exportsAgents = agents.length > 0 && !hasFunction();
    if (this.exportsAgents) {
      this.fit(given);
      const [missed] = listMissed();
      if (missed !== undefined) {
        const advice = 'write `export const settings = { name: value }`, and do not freeze it';
        throw badBehaviour(`${path} cannot take the setting \`${missed}\`; ${advice}`, 'settings');
      }

      const simulate = Reflect.get(agents[0]!, agentMark);
      this.#exports = { ...this.#exports, default: (context: unknown) => simulate(agents, context) };
    }
    if (this.#exports.default === undefined) throw badBehaviour(`${path} has no default export`);
    if (typeof this.#exports.default !== 'function') {
      throw badBehaviour(`the default export of ${path} is not a function`);
    }
    return this.#exports;
  }

  /**
   * Like {@link load}, for a module with any exports.
   * @param onSettings gets the module's `settings` before any code reads them
   */
  evaluate(
    replaced: Readonly<Record<string, object>> = {},
    onSettings?: (own: unknown, exports: object) => void,
  ): Exports {
    const nodeModules = createNodeModules(this.#outside, (call) => this.refuse(call), replaced);
    this.global.process = nodeModules('process');
    const module = { exports: {} };
    this.global.ampmeshModule = Object.create(this.#places.ownAddress, {
      [settingsHook]: { set: (own: unknown) => onSettings?.(own, module.exports) },
    });
    const load = this.#context.compile();
    this.perform(noAgent, () => load(module, nodeModules));
    return module.exports;
  }

  /** Merges `given` over the module's exported `settings`. @throws AmpError AMP-1506 */
  fit(given: BehaviourSettings = {}): BehaviourSettings {
    const fitted = fitSettings(this.#exports.settings, given);
    if ('fault' in fitted) throw badBehaviour(`${this.#program.path} ${fitted.fault}`, 'settings');
    return fitted.settings;
  }

  /** Call the user's code for an agent, or for {@link noAgent}. @throws AmpError AMP-1905, AMP-1907 */
  perform<T>(agent: number, call: () => T): T {
    enterAgent(agent);
    let answer: T;
    try {
      answer = call();
    } catch (error) {
      this.fail(agent, error);
    }
    this.leave();
    return answer;
  }

  /** Ends a call of the user's code that returned. @throws AmpError AMP-1905 */
  leave(): void {
    leaveAgent();
    if (this.#refused !== undefined) throw this.#refused;
  }

  /** Ends a call of the user's code that threw. @throws AmpError AMP-1905, AMP-1907 */
  fail(agent: number, error: unknown): never {
    try {
      if (error instanceof CallFailure) throw error;
      const who = agent === noAgent ? this.#program.path : (this.nameAgent(agent) ?? `a${agent}`);
      throw this.#refused ?? this.#describe(who, error);
    } finally {
      leaveAgent();
    }
  }

  /** Fails the run because of a nondeterministic call. */
  refuse(call: string, advice = adviceOnChance[this.#kind]): never {
    const place = this.#places.find(new Error(call).stack);
    const what = `${call} was called inside a simulated run${place === undefined ? '' : ` (${place})`}; ${advice}.`;
    this.#refused ??= new AmpError('AMP-1905', what, { call, place });
    throw this.#refused;
  }

  #describe(who: string, error: unknown): AmpError {
    // `instanceof` would fail, because the module's realm has its own Error class.
    const { message, stack } = (typeof error === 'object' && error !== null ? error : {}) as Partial<Error>;
    // An error that the client library raised in a callback has no frame of user code.
    const place = this.#places.find(stack) ?? this.#program.path;
    const what = `The ${this.exportsAgents ? 'code' : this.#kind} of ${who} threw: ${message ?? String(error)} (${place}).`;
    return new AmpError('AMP-1907', what, { agent: who, place }, error);
  }
}

/** Sets the values that have a default of the same type. `fit` reports the others. */
function override(own: unknown, given: BehaviourSettings): void {
  const defaults = Object(own);
  for (const [name, value] of Object.entries(given)) {
    if (Object.hasOwn(defaults, name) && typeof defaults[name] === typeof value) {
      Reflect.set(defaults, name, value);
    }
  }
}

/** `problem` is a sentence without a full stop. `key` is the scenario key that caused it, or `code` if none did. */
export function badBehaviour(problem: string, key = 'behaviour'): AmpError {
  return new AmpError('AMP-1506', `${problem.replace(/^the/, 'The')}.`, { problem, key });
}
