/**
 * Runs one state machine for one agent. It handles persistence, timers and sends, and passes other effects to `act`.
 */
import type { Did } from '../../protocol/brand.ts';
import type { Machine, MachineInput } from '../../protocol/machine.ts';
import type { LightWorld } from './light-world.ts';

interface AnyEffect {
  readonly type: string;
}

export interface MachineDriverInit<Input extends MachineInput, Effect extends AnyEffect> {
  readonly world: LightWorld;
  readonly agent: number;
  /** The conversation to which its messages belong. */
  readonly thread: string;
  /** Creates the state machine, from its persisted state if there is any. */
  readonly make: (saved: string | undefined) => Machine<Input, Effect>;
  /** Performs the effects that are meant for the agent. */
  readonly act: (effect: Effect) => void;
  /** Called with every effect before it is performed. */
  readonly watch?: (effect: Effect) => void;
}

/** An input without `atMs`, which the driver fills in. */
export type Given<Input> = Input extends { readonly atMs: number } ? Omit<Input, 'atMs'> : never;

export class MachineDriver<Input extends MachineInput, Effect extends AnyEffect> {
  readonly #init: MachineDriverInit<Input, Effect>;
  #machine: Machine<Input, Effect>;
  #saved: string | undefined;

  constructor(init: MachineDriverInit<Input, Effect>) {
    this.#init = init;
    this.#machine = init.make(undefined);
  }

  give(input: Given<Input>): void {
    const { world, agent, watch } = this.#init;
    if (!world.isUp(agent)) return;
    const effects = this.#machine.step({ ...input, atMs: world.nowMs } as Input);
    for (const effect of effects) {
      watch?.(effect);
      this.#perform(effect);
    }
  }

  /** Recreates the state machine from its persisted state and gives it a `recovered` input. */
  restart(): void {
    this.#machine = this.#init.make(this.#saved);
    if (this.#saved !== undefined) this.give({ type: 'recovered' } as Given<Input>);
  }

  #perform(effect: Effect): void {
    const { world, agent, thread, act } = this.#init;
    const { type } = effect;
    if (type === 'ignored') return;
    if (type === 'persist') {
      this.#saved = String((effect as unknown as { value: unknown }).value);
      return;
    }
    if (type === 'set-timer') {
      const { timer, dueAtMs } = effect as unknown as { timer: string; dueAtMs: number };
      world.setTimer(agent, timer, dueAtMs, () =>
        this.give({ type: 'timer-fired', timer } as unknown as Given<Input>),
      );
      return;
    }
    if (type === 'cancel-timer') {
      return world.cancelTimer(agent, (effect as unknown as { timer: string }).timer);
    }
    const { to, body } = effect as { to?: Did | readonly Did[]; body?: unknown };
    if (!type.startsWith('send-') || to === undefined) return act(effect);
    for (const receiver of typeof to === 'string' ? [to] : to) {
      world.send(agent, world.indexOf(receiver), type.slice('send-'.length), body, thread);
    }
  }
}
