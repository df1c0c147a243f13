/** What a simulation hands to the code of a study beside behaviours: to programs of agents, environments and observers. */
import type { BehaviourContext, BehaviourSettings } from './behaviour.ts';

/** The argument of a `program:`, whose default export is called once at each node. */
export interface ProgramContext<Settings = BehaviourSettings>
  extends Pick<BehaviourContext, 'name' | 'index' | 'agentCount' | 'count' | 'measure'> {
  /** For `connectAgent`: its own node first, then the next two. */
  readonly nodes: readonly { readonly url: string; readonly token: string }[];
  readonly settings: Settings;
  /** A language model of the scenario, as `createModelExpert` takes it. Answers are kept and replayed. */
  model(
    name: string,
  ): (request: {
    readonly prompt: string;
    readonly system?: string;
    readonly signal?: AbortSignal;
  }) => Promise<{ readonly text: string; readonly tokenCount: number }>;
}

/** The argument of a behaviour's `makeEnvironment`. What that returns, all agents of the run share. */
export interface EnvironmentContext<Settings = BehaviourSettings> {
  readonly agentCount: number;
  /** Those that all agents have in common. */
  readonly settings: Settings;
  /** Uniform in [0, 1), from the environment's own stream of the seed. */
  random(): number;
  /** Call `change` at this interval of virtual time: grass grows, traces fade. */
  every(intervalMs: number, change: () => void): void;
}

/** The argument of a behaviour's `observe`, which looks at the whole run every 100 virtual ms once all agents have joined. */
export interface ObserverContext<Environment = unknown> {
  /** Virtual ms since the start. */
  readonly atMs: number;
  readonly environment: Environment;
  /** What each agent has counted or measured under this name, by its number; `null` for one that has not. */
  valuesOf(figure: string): readonly (number | null)[];
  /** A figure of the whole run, from now on. */
  measure(figure: string, value: number): void;
  /** The figure is the time at which `holds` is first true. If it never is, it is the length of the run, marked as censored. */
  timeUntil(figure: string, holds: boolean): void;
}
