/** One agent of the light mode. It is also the context of its behaviour, which keeps an agent at a few hundred bytes. */

import type { Did } from '../../protocol/brand.ts';
import type { Said, ThinkingContext } from '../../protocol/programs/behaviour.ts';
import type { RandomStream } from '../clock/random.ts';

/** The operations behind an agent's context. */
export interface LightHost {
  readonly agentCount: number;
  readonly figures: {
    count(agent: number, metric: string, amount: number): void;
    measure(agent: number, metric: string, value: number): void;
  };
  nowMs(): number;
  send(agent: LightAgent, message: Said): string;
  after(agent: number, delayMs: number, word: string): void;
  ask(agent: number, model: string, prompt: string, system?: string): string;
  neighboursOf(agent: number): readonly Did[];
}

/** The methods are getters, so that a behaviour can destructure them although no agent stores closures. */
export class LightAgent implements ThinkingContext {
  readonly index: number;
  readonly self: Did;
  readonly #host: LightHost;
  readonly #random: RandomStream;

  constructor(host: LightHost, index: number, self: Did, random: RandomStream) {
    this.index = index;
    this.self = self;
    this.#host = host;
    this.#random = random;
  }

  get name(): string {
    return `a${this.index}`;
  }

  get agentCount(): number {
    return this.#host.agentCount;
  }

  get nowMs(): ThinkingContext['nowMs'] {
    return () => this.#host.nowMs();
  }

  get random(): ThinkingContext['random'] {
    return () => this.#random.unit();
  }

  get send(): ThinkingContext['send'] {
    return (message) => this.#host.send(this, message);
  }

  get after(): ThinkingContext['after'] {
    return (delayMs, word) => this.#host.after(this.index, delayMs, word);
  }

  get ask(): ThinkingContext['ask'] {
    return (model, prompt, system) => this.#host.ask(this.index, model, prompt, system);
  }

  get count(): ThinkingContext['count'] {
    return (metric, amount = 1) => this.#host.figures.count(this.index, metric, amount);
  }

  get measure(): ThinkingContext['measure'] {
    return (metric, value) => this.#host.figures.measure(this.index, metric, value);
  }

  get neighbours(): ThinkingContext['neighbours'] {
    return () => this.#host.neighboursOf(this.index);
  }
}

/** Creates the error for a feature that only full nodes have. */
export function needsFullMode(feature: string): Error {
  return new Error(`The light mode does not support ${feature}; use \`mode: full\``);
}
