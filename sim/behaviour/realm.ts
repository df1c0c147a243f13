/** A behaviour's module for one run: its agents, the environment that they share, and its observer. */
import {
  type Behaviour,
  type BehaviourContext,
  type BehaviourFactory,
  type BehaviourSettings,
  findBehaviourFault,
  type Heard,
} from '../../protocol/behaviour.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { EnvironmentContext, ObserverContext } from '../../protocol/study.ts';
import { badBehaviour, FreshModule } from './fresh-module.ts';
import { OutsideReader } from './outside.ts';
import type { BehaviourProgram } from './program.ts';
import { enterAgent, noAgent } from './pulse.ts';

type MakeAgent = (
  index: number,
  agentCount: number,
  settings: BehaviourSettings,
  environment: unknown,
) => Behaviour;

export class Realm {
  readonly #path: string;
  readonly module: FreshModule;
  readonly #exports: Readonly<Record<string, unknown>>;
  #environment: unknown;

  /**
   * @param outside records the files and environment variables that the behaviour reads
   * @param isReusable whether the caller will release the module after the run
   * @throws AmpError AMP-1506 if the module exports no factory; AMP-1905 or AMP-1907 if it cannot run
   */
  constructor(program: BehaviourProgram, outside = new OutsideReader(), isReusable = false) {
    this.#path = program.path;
    this.module = new FreshModule(program, outside, isReusable);
    this.#exports = this.module.load();
  }

  /**
   * Creates the shared environment. Call it before creating agents. Does nothing if the module lacks `makeEnvironment`.
   */
  makeEnvironment(given: EnvironmentContext): void {
    const { makeEnvironment } = this.#exports;
    if (typeof makeEnvironment !== 'function') return;
    const context: EnvironmentContext = {
      ...given,
      settings: this.module.fit(given.settings),
      every: (intervalMs, change) => {
        if (!(intervalMs >= 1))
          throw new RangeError(`\`every\` needs an interval of at least 1 ms, not ${intervalMs}`);
        given.every(intervalMs, () => performNow(this.module, noAgent, 'every', change));
      },
    };
    this.#environment = performNow(this.module, noAgent, 'makeEnvironment', () => makeEnvironment(context));
  }

  /** Does nothing for a module without `observe`. */
  observe(context: Omit<ObserverContext, 'environment'>): void {
    const { observe } = this.#exports;
    if (typeof observe === 'function')
      performNow(this.module, noAgent, 'observe', () =>
        observe({ ...context, environment: this.#environment }),
      );
  }

  readonly make: BehaviourFactory = (index, agentCount, given) => {
    const settings = this.module.fit(given);
    const makeAgent = this.#exports.default as MakeAgent;
    if (makeAgent.constructor.name === 'AsyncFunction')
      throw badBehaviour(
        `the default export of ${this.#path} is async; list a file with async agents under \`program:\` instead of \`behaviour:\``,
      );
    const made = this.module.perform(index, () => makeAgent(index, agentCount, settings, this.#environment));
    const fault = findBehaviourFault(made);
    if (fault !== undefined)
      throw badBehaviour(`the default export of ${this.#path} ${fault} (agent a${index})`);
    return new GuardedBehaviour(this.module, index, made);
  };
}

/** Wraps an agent so that its errors include a source location. */
class GuardedBehaviour implements Behaviour {
  readonly #module: FreshModule;
  readonly #index: number;
  readonly #made: Behaviour;

  constructor(module: FreshModule, index: number, made: Behaviour) {
    this.#module = module;
    this.#index = index;
    this.#made = made;
  }

  get capability(): string {
    return this.#made.capability!;
  }

  start(context: BehaviourContext): void {
    performNow(this.#module, this.#index, 'start', () => this.#made.start?.(context));
  }

  /** Does the work of {@link performNow} without a closure, because it is called for every event. */
  on(message: Heard, context: BehaviourContext): void {
    enterAgent(this.#index);
    let answer: unknown;
    try {
      answer = this.#made.on(message, context);
    } catch (error) {
      this.#module.fail(this.#index, error);
    }
    this.#module.leave();
    if (answer !== undefined) rejectPromise(this.#module, this.#index, 'on', answer);
  }
}

function performNow(module: FreshModule, index: number, name: string, call: () => unknown): unknown {
  return rejectPromise(module, index, name, module.perform(index, call));
}

/** Returns a handler's answer unless it is a promise, because code after an `await` would never run. */
function rejectPromise(module: FreshModule, index: number, name: string, answer: unknown): unknown {
  if (typeof answer !== 'object' || answer === null || !('then' in answer)) return answer;
  const advice = 'the handlers of a behaviour must be synchronous. Results arrive later, as messages';
  const whose = index === noAgent ? '' : ` of a${index}`;
  throw new AmpError('AMP-1907', `\`${name}\`${whose} in ${module.path} is async, but ${advice}.`, {
    agent: index,
  });
}
