/** The state of a stepped run, and the context through which the user's agents act on it. */
import type { Position, StepAgent, StepContext } from '../../protocol/study.ts';
import type { RandomStream } from '../clock/random.ts';
import type { AgentFigures } from '../peers/agent-figures.ts';
import type { Space } from './space.ts';
import type { TraceField } from './trace-field.ts';

export interface StepState {
  step: number;
  /** The agent whose handler is running. */
  current: number;
  readonly agentCount: number;
  readonly agents: StepAgent[];
  readonly space: Space | undefined;
  readonly fields: ReadonlyMap<string, TraceField>;
  readonly figures: AgentFigures;
  readonly random: RandomStream;
  /** `undefined` for a complete graph. */
  readonly neighbours: readonly (readonly number[])[] | undefined;
  /** Sends a message from the current agent. */
  post(to: number, content: unknown): void;
}

/** All agents share one context. Its methods are bound, so that a model can destructure them. */
export class SharedContext implements StepContext {
  readonly agentCount: number;
  readonly agents: readonly unknown[];
  readonly space: StepContext['space'];
  readonly #state: StepState;

  constructor(state: StepState) {
    this.#state = state;
    this.agentCount = state.agentCount;
    this.agents = state.agents;
    this.space = { width: state.space?.width ?? 0, height: state.space?.height ?? 0 };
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
    if (!(items?.length > 0)) throw new RangeError('`pick` needs a list with at least one item');
    return items[this.#state.random.below(items.length)]!;
  };

  readonly count = (name: string, amount = 1): void =>
    this.#state.figures.count(this.#state.current, name, amount);

  readonly measure = (name: string, value: number): void =>
    this.#state.figures.measure(this.#state.current, name, value);

  readonly field = (name: string): TraceField => {
    const { fields } = this.#state;
    const field = fields.get(name);
    if (field !== undefined) return field;
    const known = fields.size === 0 ? 'has no `fields`' : `has only ${[...fields.keys()].join(', ')}`;
    throw new RangeError(`There is no field "${name}". The scenario ${known}`);
  };

  readonly positionOf = (agent: number): Position =>
    this.#space().positionOf(this.#check(agent, 'positionOf'));

  readonly moveTo = (x: number, y: number): void => this.#space().move(this.#state.current, x, y);

  readonly moveBy = (dx: number, dy: number): void =>
    this.#space().move(this.#state.current, this.x + dx, this.y + dy);

  readonly nearby = (radius = 1) => this.#space().nearby(this.#state.current, radius, this.agents);

  readonly cellsAround = (radius = 1) => this.#space().cellsAround(this.#state.current, radius);

  readonly emptyCell = () => this.#space().emptyCell(this.#state.random);

  readonly neighbours = (): readonly number[] => {
    const { neighbours, current, agentCount } = this.#state;
    if (neighbours !== undefined) return neighbours[current]!.slice();
    return Array.from({ length: agentCount - 1 }, (_, at) => skip(at, current));
  };

  readonly randomNeighbour = (): number | undefined => {
    const { neighbours, current, agentCount, random } = this.#state;
    if (neighbours !== undefined) return random.pick(neighbours[current]!);
    return agentCount < 2 ? undefined : skip(random.below(agentCount - 1), current);
  };

  readonly send: StepContext['send'] = (message) =>
    this.#state.post(this.#check(message?.to, 'send({ to, content })'), message.content);

  #space(): Space {
    const { space } = this.#state;
    if (space !== undefined) return space;
    throw new TypeError('The scenario has no `space`. Add `space: { kind: grid, width: 50, height: 50 }`');
  }

  #check(agent: number, method: string): number {
    if (Number.isInteger(agent) && agent >= 0 && agent < this.agentCount) return agent;
    throw new RangeError(
      `\`${method}\` needs an agent's index from 0 to ${this.agentCount - 1}, not ${agent}`,
    );
  }
}

/** Counts the agents without `own`. */
function skip(at: number, own: number): number {
  return at < own ? at : at + 1;
}
