/** The state of a stepped run, and the context through which the user's agents act on it. */
import type {
  LlmOptions,
  Position,
  StepAgent,
  StepContext,
  StepWorld,
} from '../../protocol/programs/study.ts';
import { noAgent } from '../behaviour/index.ts';
import type { RandomStream } from '../clock/random.ts';
import type { TranscriptCall } from '../llm/index.ts';
import type { AgentFigures } from '../peers/agent-figures.ts';
import type { Roster } from './roster.ts';
import type { Space } from './space.ts';
import type { TraceField } from './trace-field.ts';

export interface StepState {
  step: number;
  /** The agent whose handler is running. */
  current: number;
  readonly roster: Roster;
  readonly space: Space | undefined;
  readonly fields: readonly TraceField[];
  readonly figures: AgentFigures;
  readonly random: RandomStream;
  /** `undefined` for a complete graph. */
  readonly neighbours: readonly (readonly number[])[] | undefined;
  /** The `Array` of the model's realm. V8 inlines loops and methods only for arrays of a function's own realm. */
  readonly List: ArrayConstructor;
  readonly transcript: readonly TranscriptCall[];
  /** Starts an LLM call of the current agent, on behalf of `speaker`. */
  ask(speaker: number, prompt: string, options?: LlmOptions): Promise<unknown>;
  /** Sends a message from the current agent. */
  post(to: number, content: unknown): void;
  /** `parent` is `noAgent` for the environment. */
  spawn(parent: number, properties?: { readonly kind?: string }, position?: Position): StepAgent;
}

/** All agents share one context. Its methods are bound, so that a model can destructure them. */
export class SharedContext implements StepContext {
  readonly space: StepContext['space'];
  readonly #state: StepState;
  readonly #firstCount: number;

  constructor(state: StepState, firstCount: number) {
    this.#firstCount = firstCount;
    this.#state = state;
    this.space = { width: state.space?.width ?? 0, height: state.space?.height ?? 0 };
  }

  get agentCount(): number {
    return this.#state.roster.count;
  }

  get agents(): readonly unknown[] {
    return this.#state.roster.livingAgents;
  }

  get step(): number {
    return this.#state.step;
  }

  get index(): number {
    return this.#state.current;
  }

  get x(): number {
    return this.#space().xs[this.#state.current]!;
  }

  set x(_: number) {
    throw new TypeError('`x` cannot be assigned. Call `moveTo` or `moveBy`');
  }

  get y(): number {
    return this.#space().ys[this.#state.current]!;
  }

  set y(_: number) {
    throw new TypeError('`y` cannot be assigned. Call `moveTo` or `moveBy`');
  }

  readonly random = (): number => this.#state.random.unit();

  readonly pick = <Item>(items: readonly Item[]): Item => {
    const hasItems = items?.length > 0;
    if (!hasItems) throw new RangeError('`pick` needs a list with at least one item');
    return items[this.#state.random.below(items.length)]!;
  };

  readonly count = (name: string, amount = 1): void =>
    this.#state.figures.count(this.#state.current, name, amount);

  readonly measure = (name: string, value: number): void =>
    this.#state.figures.measure(this.#state.current, name, value);

  readonly spawn: StepContext['spawn'] = (properties, position) =>
    this.#state.spawn(this.#state.current, properties, position);

  readonly remove = (...given: unknown[]): boolean => {
    const { roster, space, current } = this.#state;
    // `remove(prey[0])` without any prey must not remove the hunter.
    const index = given.length === 0 ? current : this.#check(given[0], 'remove');
    if (roster.agents[index] === undefined) return false;
    roster.remove(index);
    space?.remove(index);
    return true;
  };

  /** The part of the context that the environment and the observer get. */
  describeWorld(): Omit<StepWorld, 'step'> {
    const { space, field, positionOf, agentsAt, agents } = this;
    const { roster, spawn } = this.#state;
    return {
      space,
      field,
      positionOf,
      agentsAt,
      agents,
      agentCount: roster.agents.length < this.#firstCount ? this.#firstCount : roster.count,
      spawn: (properties, position) => spawn(noAgent, properties, position),
      remove: (agent) => this.remove(agent),
    };
  }

  readonly field = (name: string): TraceField => {
    const { fields } = this.#state;
    for (let at = 0; at < fields.length; at++) if (fields[at]!.name === name) return fields[at]!;
    const known =
      fields.length === 0 ? 'has no `fields`' : `has only ${fields.map((field) => field.name).join(', ')}`;
    throw new RangeError(`There is no field "${name}". The scenario ${known}`);
  };

  readonly positionOf = (agent: unknown): Position =>
    this.#space().positionOf(this.#check(agent, 'positionOf'));

  readonly moveTo = (x: number, y: number): void => this.#space().move(this.#state.current, x, y);

  readonly moveBy = (dx: number, dy: number): void =>
    this.#space().move(this.#state.current, this.x + dx, this.y + dy);

  readonly agentsNearby = (radius = 1): unknown[] =>
    this.#listFound(this.#space().findNearby(this.#state.current, radius));

  readonly agentsAt = (x: number, y: number): unknown[] => this.#listFound(this.#space().findAt(x, y));

  #listFound(count: number): unknown[] {
    const { List, roster } = this.#state;
    const { found } = this.#space();
    const agents = new List(count);
    for (let at = 0; at < count; at++) agents[at] = roster.agents[found[at]!];
    return agents;
  }

  readonly nearby: StepContext['nearby'] = (radius = 1) => {
    const space = this.#space();
    const { current, List, roster } = this.#state;
    const others = new List(space.findNearby(current, radius));
    for (let at = 0; at < others.length; at++) {
      const index = space.found[at]!;
      others[at] = {
        index,
        agent: roster.agents[index],
        dx: space.dx(current, index),
        dy: space.dy(current, index),
      };
    }
    return others;
  };

  readonly cellsAround = (radius = 1) => this.#space().cellsAround(this.#state.current, radius);

  readonly emptyCell = () => this.#space().emptyCell(this.#state.random);

  readonly neighbours = (): readonly number[] => {
    const { neighbours, current, roster } = this.#state;
    if (neighbours !== undefined) return neighbours[current]!.filter((other) => roster.agents[other]);
    return roster.living.filter((other) => other !== current);
  };

  readonly randomNeighbour = (): number | undefined => {
    const { neighbours, current, roster, random } = this.#state;
    const isWhole = roster.count === roster.agents.length;
    if (neighbours !== undefined) return random.pick(isWhole ? neighbours[current]! : this.neighbours());
    if (roster.agents[current] === undefined) return random.pick(roster.living);
    if (roster.count < 2) return undefined;
    const at = random.below(roster.count - 1);
    if (isWhole) return at < current ? at : at + 1;
    const { living } = roster;
    return living[living[at]! < current ? at : at + 1];
  };

  readonly send: StepContext['send'] = (message) =>
    this.#state.post(this.#check(message?.to, 'send({ to, content })'), message.content);

  readonly broadcast = (content: unknown): void => {
    for (const other of this.neighbours()) this.#state.post(other, content);
  };

  readonly llm = ((prompt: string, options?: LlmOptions) =>
    this.#state.ask(
      this.#check(options?.agent ?? this.#state.current, 'llm'),
      prompt,
      options,
    )) as StepContext['llm'];

  #space(): Space {
    const { space } = this.#state;
    if (space !== undefined) return space;
    throw new TypeError('The scenario has no `space`. Add `space: { kind: grid, width: 50, height: 50 }`');
  }

  /** Takes an agent or its index. */
  #check(agent: unknown, method: string): number {
    const { roster } = this.#state;
    const index = typeof agent === 'object' && agent !== null ? roster.indexOf(agent) : agent;
    const count = Math.max(this.#firstCount, roster.agents.length);
    if (typeof index === 'number' && Number.isInteger(index) && index >= 0 && index < count) return index;
    throw new RangeError(`\`${method}\` needs an agent's index from 0 to ${count - 1}, not ${agent}`);
  }
}
