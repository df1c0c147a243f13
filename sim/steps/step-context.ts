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
  readonly fields: readonly TraceField[];
  readonly figures: AgentFigures;
  readonly random: RandomStream;
  /** `undefined` for a complete graph. */
  readonly neighbours: readonly (readonly number[])[] | undefined;
  /** The `Array` of the model's realm. V8 inlines loops and methods only for arrays of a function's own realm. */
  readonly List: ArrayConstructor;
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
    for (let at = 0; at < fields.length; at++) if (fields[at]!.name === name) return fields[at]!;
    const known =
      fields.length === 0 ? 'has no `fields`' : `has only ${fields.map((one) => one.name).join(', ')}`;
    throw new RangeError(`There is no field "${name}". The scenario ${known}`);
  };

  readonly positionOf = (agent: number): Position =>
    this.#space().positionOf(this.#check(agent, 'positionOf'));

  readonly moveTo = (x: number, y: number): void => this.#space().move(this.#state.current, x, y);

  readonly moveBy = (dx: number, dy: number): void =>
    this.#space().move(this.#state.current, this.x + dx, this.y + dy);

  readonly agentsNearby = (radius = 1): unknown[] => {
    const space = this.#space();
    const agents = new this.#state.List(space.findNearby(this.#state.current, radius));
    for (let at = 0; at < agents.length; at++) agents[at] = this.agents[space.found[at]!];
    return agents;
  };

  readonly nearby: StepContext['nearby'] = (radius = 1) => {
    const space = this.#space();
    const { current, List } = this.#state;
    const others = new List(space.findNearby(current, radius));
    for (let at = 0; at < others.length; at++) {
      const index = space.found[at]!;
      others[at] = {
        index,
        agent: this.agents[index],
        dx: space.dx(current, index),
        dy: space.dy(current, index),
      };
    }
    return others;
  };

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
