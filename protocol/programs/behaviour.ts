/**
 * An agent's logic as a plain, synchronous message handler. The simulator calls it directly, and the client runs the
 * same object over a socket. Results of requests arrive as later messages, so virtual time needs no event loop. Only
 * the {@link BehaviourContext} differs between the two.
 */
import type { Did } from '../brand.ts';

/** A message that an agent receives: an envelope, receipt, error, query result or one of its own alarms. */
export type Heard = Readonly<Record<string, unknown>> & { readonly type: string };

/**
 * A message that an agent sends: a draft envelope that the node completes, or a request to the node such as a query.
 */
export type Said = Readonly<Record<string, unknown>> & { readonly type: string };

/** An agent's access to time, randomness and the mesh. In a simulation, time is virtual and randomness is seeded. */
export interface BehaviourContext {
  readonly self: Did;
  /** Display name, unique within the run. */
  readonly name: string;
  /** This agent's zero-based index, and the total number of agents. */
  readonly index: number;
  readonly agentCount: number;
  /** Returns monotonic time in integer Unix ms, from the node's virtual clock or the system clock. */
  nowMs(): number;
  /** Returns a uniform number in [0, 1), from the agent's own seeded stream or the system's generator. */
  random(): number;
  /** Sends a message and returns its id. Nothing is sent while the agent has no node. */
  send(message: Said): string;
  /**
   * Delivers `{ type: 'alarm', word }` to this agent after `delayMs`. The alarm is lost if the node goes down first.
   */
  after(delayMs: number, word: string): void;
  /** Increments a counter. The sum over all agents is reported as a metric of the run under this name. */
  count(figure: string, amount?: number): void;
  /** Sets a gauge for this agent, such as its opinion. The mean over all agents is reported as a metric of the run. */
  measure(figure: string, value: number): void;
  /** Returns this agent's neighbours: as defined by the scenario or, on real nodes, all other agents of its command. */
  neighbours(): readonly Did[];
}

/** The extended context available when a scenario defines LLMs. */
export interface ThinkingContext extends BehaviourContext {
  /**
   * Prompts the LLM with this name in the scenario, with an optional system prompt. Returns a request id. The reply
   * arrives as `{ type: 'thought', request, text }`, and at temperature 0, identical prompts get identical replies.
   */
  ask(model: string, prompt: string, system?: string): string;
}

export interface Behaviour {
  /** The capability that the agent announces, if any. */
  readonly capability?: string;
  /** Called when the agent has joined, and again after its node restarts. */
  start?(context: BehaviourContext): void;
  on(message: Heard, context: BehaviourContext): void;
}

/**
 * The parameters of an experiment. A behaviour's module exports their defaults as `settings`. A scenario or `--set
 * name=value` overrides them.
 */
export type BehaviourSettings = Readonly<Record<string, string | number | boolean | null>>;

/** Creates one agent's behaviour. Called once per agent, in index order. */
export type BehaviourFactory = (index: number, agentCount: number, settings?: BehaviourSettings) => Behaviour;

/** An identity function that gives a behaviour factory its types in the editor. */
export function defineBehaviour(make: BehaviourFactory): BehaviourFactory {
  return make;
}

/** Returns why a value is not a valid {@link Behaviour}, as a sentence fragment, or `undefined` if it is valid. */
export function findBehaviourFault(made: unknown): string | undefined {
  if (made === undefined) return 'returns nothing, but must return an object';
  if (typeof made !== 'object' || made === null) return `returns ${describeKind(made)}, not an object`;
  const { on, start, capability } = made as Readonly<Record<keyof Behaviour, unknown>>;
  if (typeof on !== 'function') return `makes an agent whose \`on\` is ${describeKind(on)}, not a function`;
  if (start !== undefined && typeof start !== 'function') {
    return `makes an agent whose \`start\` is ${describeKind(start)}, not a function`;
  }
  if (capability !== undefined && typeof capability !== 'string') {
    return `makes an agent whose \`capability\` is ${describeKind(capability)}, not a text`;
  }
  return undefined;
}

/** Merges `given` over a module's default settings, or returns the error as a sentence fragment. */
export function fitSettings(
  own: unknown,
  given: BehaviourSettings,
): { readonly settings: BehaviourSettings } | { readonly fault: string } {
  if (own === undefined && Object.keys(given).length === 0) return { settings: {} };
  if (typeof own !== 'object' || own === null) {
    return { fault: 'exports no `settings`; write `export const settings = { name: value }`' };
  }
  const defaults = own as BehaviourSettings;
  for (const [name, value] of Object.entries(given)) {
    if (!Object.hasOwn(defaults, name)) {
      return { fault: `has no setting \`${name}\`, only ${Object.keys(defaults).join(', ')}` };
    }
    if (typeof value !== typeof defaults[name]) {
      return { fault: `takes a ${typeof defaults[name]} as \`${name}\`, not ${JSON.stringify(value)}` };
    }
  }
  return { settings: { ...defaults, ...given } };
}

function describeKind(value: unknown): string {
  if (value === undefined) return 'missing';
  return value === null ? 'null' : `a ${typeof value}`;
}
