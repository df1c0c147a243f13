/** A behaviour's module for one run: its agents, the environment that they share, and its observer. */

import { AmpError } from '../../protocol/errors.ts';
import { fieldsOf } from '../../protocol/fields-of.ts';
import {
  type Behaviour,
  type BehaviourContext,
  type BehaviourFactory,
  type BehaviourSettings,
  findBehaviourFault,
  type Heard,
} from '../../protocol/programs/behaviour.ts';
import type {
  EnvironmentContext,
  ObserverContext,
  StepAgent,
  StepObserverContext,
} from '../../protocol/programs/study.ts';
import { badBehaviour, FreshModule } from './fresh-module.ts';
import { MisnamedHandlers } from './misnamed-handlers.ts';
import { OutsideReader } from './outside.ts';
import type { BehaviourProgram } from './program.ts';
import { enterAgent, noAgent } from './pulse.ts';

type MakeAgent = (
  index: number,
  agentCount: number,
  settings: BehaviourSettings,
  environment: unknown,
  kind?: string,
) => unknown;

export class Realm {
  readonly #path: string;
  readonly module: FreshModule;
  readonly #exports: Readonly<Record<string, unknown>>;
  #environment: unknown;
  /** Stepped agents with the same given settings share the result, which saves a copy for each. */
  readonly #fitted = new Map<BehaviourSettings, BehaviourSettings>();
  readonly #misnamed: Readonly<Record<'module' | 'behaviour' | 'stepped', MisnamedHandlers>>;

  /**
   * @param outside records the files and environment variables that the behaviour reads
   * @param isReusable whether the caller will release the module after the run
   * @throws AmpError AMP-1506 if the module exports no factory; AMP-1905 or AMP-1907 if it cannot run
   */
  constructor(program: BehaviourProgram, outside = new OutsideReader(), isReusable = false) {
    this.#path = program.path;
    this.module = new FreshModule(program, outside, isReusable);
    this.#exports = this.module.load();
    this.#misnamed = {
      module: new MisnamedHandlers(program, ['makeEnvironment', 'observe']),
      behaviour: new MisnamedHandlers(program, ['start']),
      stepped: new MisnamedHandlers(program, ['start', 'advance', 'on']),
    };
    this.#misnamed.module.check(this.#exports);
  }

  /** Warnings about functions of the module and its agents that were probably meant as handlers. */
  listMisnamed(): readonly string[] {
    return Object.values(this.#misnamed).flatMap(({ warnings }) => warnings);
  }

  /**
   * Creates the shared environment. Call it before creating agents. Does nothing if the module lacks `makeEnvironment`.
   */
  makeEnvironment(given: EnvironmentContext, unit = 'ms'): void {
    const { makeEnvironment } = this.#exports;
    if (typeof makeEnvironment !== 'function') return;
    const { every } = given;
    // A copy would freeze a stepped model's `agents` and `agentCount`.
    const context: EnvironmentContext = Object.assign(given, {
      settings: this.module.fit(given.settings),
      every: (intervalMs: number, change: () => void) => {
        const isInterval = intervalMs >= 1;
        if (!isInterval) {
          throw new RangeError(`\`every\` needs an interval of at least 1 ${unit}, not ${intervalMs}`);
        }
        every(intervalMs, () => performNow(this.module, noAgent, 'every', change));
      },
    });
    this.#environment = performNow(this.module, noAgent, 'makeEnvironment', () => makeEnvironment(context));
  }

  /** Does nothing for a module without `observe`. */
  observe(context: Omit<ObserverContext, 'environment'> | Omit<StepObserverContext, 'environment'>): void {
    const { observe } = this.#exports;
    if (typeof observe === 'function') {
      performNow(this.module, noAgent, 'observe', () =>
        observe({ ...context, environment: this.#environment }),
      );
    }
  }

  readonly make: BehaviourFactory = (index, agentCount, given) => {
    const made = this.#make(index, agentCount, this.module.fit(given));
    const fault = findBehaviourFault(made);
    if (fault === undefined) {
      this.#misnamed.behaviour.check(made as Behaviour);
      return new GuardedBehaviour(this.module, index, made as Behaviour);
    }
    const advice =
      fieldsOf(made).step === undefined ? '' : '; for a stepped model, add `steps:` to the scenario';
    throw badBehaviour(
      `the default export of ${this.#path} ${fault} (agent a${index})${advice}`,
      advice === '' ? 'code' : 'behaviour',
    );
  };

  /** The caller must report the errors of the agent's handlers to {@link module}. */
  makeStepAgent(
    index: number,
    agentCount: number,
    given: BehaviourSettings,
    kind?: string,
    handlers: readonly string[] = ['step'],
  ): StepAgent {
    if (!this.#fitted.has(given)) this.#fitted.set(given, this.module.fit(given));
    const made = this.#make(index, agentCount, this.#fitted.get(given)!, kind);
    const fault = findStepFault(made, handlers);
    if (fault !== undefined) {
      throw badBehaviour(`the default export of ${this.#path} ${fault} (agent a${index})`, 'code');
    }
    this.#misnamed.stepped.check(made as StepAgent);
    return made as StepAgent;
  }

  #make(index: number, agentCount: number, settings: BehaviourSettings, kind?: string): unknown {
    const makeAgent = this.#exports.default as MakeAgent;
    if (makeAgent.constructor.name === 'AsyncFunction') {
      throw badBehaviour(
        `the default export of ${this.#path} is async; list a file with async agents under \`program:\` instead of \`behaviour:\``,
      );
    }
    return this.module.perform(index, () => makeAgent(index, agentCount, settings, this.#environment, kind));
  }
}

function findStepFault(made: unknown, handlers: readonly string[]): string | undefined {
  if (typeof made !== 'object' || made === null) return findBehaviourFault(made);
  const { start, advance, on } = made as Readonly<Record<keyof StepAgent, unknown>>;
  const missing = handlers.find((name) => typeof Reflect.get(made, name) !== 'function');
  if (missing !== undefined) {
    return `makes an agent without a function \`${missing}\`, but the scenario has ${missing === 'step' ? '`steps`' : 'that stage'}`;
  }
  const isWrong = (handler: unknown) => handler !== undefined && typeof handler !== 'function';
  const wrong = Object.entries({ start, advance, on }).find(([, handler]) => isWrong(handler))?.[0];
  return wrong && `makes an agent whose \`${wrong}\` is not a function. That name is reserved for a handler`;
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
export function rejectPromise(
  module: FreshModule,
  index: number,
  name: string,
  answer: unknown,
  advice = 'the handlers of a behaviour must be synchronous. Results arrive later, as messages',
): unknown {
  if (typeof answer !== 'object' || answer === null || !('then' in answer)) return answer;
  const whose = index === noAgent ? '' : ` of a${index}`;
  throw new AmpError('AMP-1907', `\`${name}\`${whose} in ${module.path} is async, but ${advice}.`, {
    agent: index,
  });
}
