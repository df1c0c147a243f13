/**
 * The contexts that a simulation passes to user code other than behaviours: agent programs, environments and observers.
 */
import type { BehaviourContext, BehaviourSettings } from './behaviour.ts';

/** The argument of a `program:`, whose default export is called once at each node. */
export interface ProgramContext<Settings = BehaviourSettings>
  extends Pick<BehaviourContext, 'name' | 'index' | 'agentCount' | 'count' | 'measure'> {
  /** For `connectAgent`: its own node first, then the next two. */
  readonly nodes: readonly { readonly url: string; readonly token: string }[];
  readonly settings: Settings;
  /**
   * Returns one of the scenario's LLMs in the form that `createModelExpert` takes. Responses are cached and replayed.
   */
  model(
    name: string,
  ): (request: {
    readonly prompt: string;
    readonly system?: string;
    readonly signal?: AbortSignal;
  }) => Promise<{ readonly text: string; readonly tokenCount: number }>;
}

/** The argument of a behaviour's `makeEnvironment`, whose return value all agents of the run share. */
export interface EnvironmentContext<Settings = BehaviourSettings> {
  readonly agentCount: number;
  /** The settings that all agents have in common. */
  readonly settings: Settings;
  /** Uniform in [0, 1), from the environment's own stream of the seed. */
  random(): number;
  /** Calls `change` at this interval of virtual time, for example to regrow resources or decay traces. */
  every(intervalMs: number, change: () => void): void;
}

/** The argument of a behaviour's `observe`, which is called every 100 virtual ms once all agents have joined. */
export interface ObserverContext<Environment = unknown> {
  /** Virtual ms since the start. */
  readonly atMs: number;
  readonly environment: Environment;
  /** Returns each agent's value of a counter or gauge, by agent index, or `null` for an agent without one. */
  valuesOf(figure: string): readonly (number | null)[];
  /** Returns the sum of a counter or the mean of a gauge, or `null` if no agent has a value. */
  totalOf(figure: string): number | null;
  /** Sets a metric of the whole run. */
  measure(figure: string, value: number): void;
  /**
   * Records the time at which `holds` is first true. If it never is, the metric is the run's length, marked as
   * censored. The time is counted from `sinceMs` after the start of the run, by default 0.
   */
  timeUntil(figure: string, holds: boolean, sinceMs?: number): void;
}
