/** The I/O shell that runs an agent's state machines: timers, storage and hashing. */

import { sha256 } from '@noble/hashes/sha2.js';
import type {
  CancelTimer,
  Machine,
  MachineEffect,
  MachineInput,
  Persist,
  SetTimer,
  TimerFired,
} from '../../protocol/machine.ts';
import { cutText } from '../../protocol/text/cut-text.ts';
import { maskSecrets } from '../mask-secrets.ts';
import type { AgentStore } from './agent-store.ts';

export type TeamContent = string | Record<string, unknown>;

export const hashing = { hash: sha256 };

/** The effects that {@link runMachine} leaves to its caller. */
export type OwnEffect<Effect> = Exclude<Effect, Persist | SetTimer | CancelTimer>;

export interface RunningMachine<Input, Effect> {
  step(input: Input): void;
  /** Performs effects that the caller has taken from the state machine itself. */
  apply(effects: readonly Effect[], cause: Input): void;
  cancelTimers(): void;
  /** Cancels the timers and ignores all later inputs. */
  stop(): void;
}

/** Runs a state machine on the platform's timers and on `store`. All other effects go to `perform`, in order. */
export function runMachine<Input extends MachineInput, Effect extends MachineEffect>(
  machine: Machine<Input | TimerFired, Effect>,
  perform: (effect: OwnEffect<Effect>, cause: Input | TimerFired) => void,
  store?: Pick<AgentStore, 'save'>,
): RunningMachine<Input | TimerFired, Effect> {
  const timers = new Map<string, ReturnType<typeof setTimeout>>();
  let isStopped = false;

  function step(input: Input | TimerFired): void {
    if (!isStopped) apply(machine.step(input), input);
  }

  function apply(effects: readonly Effect[], cause: Input | TimerFired): void {
    for (const effect of effects) {
      const known = effect as MachineEffect as Persist | SetTimer | CancelTimer;
      if (known.type === 'persist') store?.save(known.bucket, known.key, known.value as string | null);
      else if (known.type === 'set-timer') setTimer(known);
      else if (known.type === 'cancel-timer') cancelTimer(known.timer);
      else perform(effect as OwnEffect<Effect>, cause);
    }
  }

  /** The platform's timers may run a millisecond early, and take no more than 2^31 ms at a time. */
  function setTimer(effect: SetTimer): void {
    const { timer, dueAtMs } = effect;
    const onTime = (): void => {
      if (Date.now() < dueAtMs) return setTimer(effect);
      timers.delete(timer);
      step({ type: 'timer-fired', timer, atMs: Date.now() });
    };
    cancelTimer(timer);
    timers.set(timer, setTimeout(onTime, Math.min(Math.max(0, dueAtMs - Date.now()), delayMsMax)));
  }

  function cancelTimer(timer: string): void {
    clearTimeout(timers.get(timer));
    timers.delete(timer);
  }

  function cancelTimers(): void {
    for (const timer of timers.keys()) cancelTimer(timer);
  }

  return {
    step,
    apply,
    cancelTimers,
    stop() {
      isStopped = true;
      cancelTimers();
    },
  };
}

const delayMsMax = 2 ** 31 - 1;

/** An error's message, truncated to fit the `reason` field of a protocol message. */
export function reasonOf(error: unknown): string {
  const text = error instanceof Error ? error.message : String(error);
  return cutText(maskSecrets(text), reasonLengthMax) || 'failed';
}

const reasonLengthMax = 500;
