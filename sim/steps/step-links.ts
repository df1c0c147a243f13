/** Connects the agents of a stepped model to the simulated network of the light or the full mode. */
import type { BehaviourContext, BehaviourFactory } from '../../protocol/programs/behaviour.ts';
import type { SimKernel } from '../clock/kernel.ts';

export interface StepClock {
  readonly kernel: SimKernel;
  readonly stepMs: number;
  isUp(agent: number): boolean;
}

export class StepLinks {
  readonly #contexts: BehaviourContext[] = [];
  readonly #deliver: (from: number, to: number, content: unknown) => void;

  constructor(deliver: (from: number, to: number, content: unknown) => void) {
    this.#deliver = deliver;
  }

  /** The behaviour that represents an agent on its node. */
  readonly relay: BehaviourFactory = (index) => ({
    start: (context) => {
      this.#contexts[index] = context;
    },
    on: ({ type, content }) => {
      if (type !== 'question') return;
      const sent: { from: number; content: unknown } = JSON.parse(content as string);
      this.#deliver(sent.from, index, sent.content);
    },
  });

  send(from: number, to: number, content: unknown): void {
    const message = {
      type: 'question',
      to: this.#contexts[to]!.self,
      content: JSON.stringify({ from, content }),
    };
    this.#contexts[from]!.send(message);
  }
}
