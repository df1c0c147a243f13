/** The agents of a stepped run, as they are born and removed. An index is never given to a second agent. */
import type { StepAgent } from '../../protocol/programs/study.ts';

export class Roster {
  /** By index, with `undefined` for a removed agent. */
  readonly agents: (StepAgent | undefined)[] = [];
  /** The scenario's kinds, each agent's position among them, and the number of living agents of each. */
  readonly kindNames: readonly string[];
  readonly kinds: number[] = [];
  readonly kindCounts: number[];
  /** The number of living agents. */
  count = 0;
  readonly #List: ArrayConstructor;
  #living: number[] = [];
  /** The list that the model sees. A birth or a death replaces it, so that a loop over it is not disturbed. */
  #shown: StepAgent[] | undefined;
  #isComplete = false;
  /** Built on first use, because few models need it. */
  #indices: WeakMap<object, number> | undefined;

  /** @param List the `Array` of the model's realm */
  constructor(kindNames: readonly string[], List: ArrayConstructor) {
    this.kindNames = kindNames;
    this.kindCounts = new Array(Math.max(1, kindNames.length)).fill(0);
    this.#List = List;
  }

  /** The indices of the living agents, in ascending order. */
  get living(): readonly number[] {
    if (this.#living.length > this.count) this.#living = this.#living.filter((index) => this.agents[index]);
    return this.#living;
  }

  get livingAgents(): readonly StepAgent[] {
    if (this.#shown !== undefined) return this.#shown;
    const shown = new this.#List<StepAgent>();
    for (const index of this.living) shown.push(this.agents[index]!);
    this.#shown = shown;
    return shown;
  }

  /** Call after the first agents were added. Until then, a list that the environment holds grows with them. */
  complete(): void {
    this.#isComplete = true;
  }

  add(agent: StepAgent, kind: number): void {
    this.#indices?.set(agent, this.agents.length);
    this.#living.push(this.agents.length);
    this.agents.push(agent);
    this.kinds.push(kind);
    this.kindCounts[kind]!++;
    this.count++;
    if (this.#isComplete) this.#shown = undefined;
    else this.#shown?.push(agent);
  }

  remove(index: number): void {
    this.#openIndices();
    this.agents[index] = undefined;
    this.kindCounts[this.kinds[index]!]!--;
    this.count--;
    this.#shown = undefined;
  }

  /** Also finds a removed agent. */
  indexOf(agent: object): number | undefined {
    return this.#openIndices().get(agent);
  }

  #openIndices(): WeakMap<object, number> {
    this.#indices ??= new WeakMap(this.living.map((index) => [this.agents[index]!, index]));
    return this.#indices;
  }
}
