/** Connects a `RequesterMachine` to an agent's messages, the clock and the caller's abort signal. */

import type { Agent, Delivered } from '../../../../client/connection/index.ts';
import type { Did } from '../../../../protocol/brand.ts';
import type { Spending } from '../../../../protocol/budget/spending.ts';
import { offerMarksSchema, readFields, readJobMessage } from '../../../../protocol/job/messages.ts';
import { readOffer } from '../../../../protocol/job/offer.ts';
import {
  type RequesterEffect,
  type RequesterInput,
  type RequesterMachine,
  requesterTimer,
} from '../../../../protocol/job/requester.ts';

type Untimed<Input> = Input extends unknown ? Omit<Input, 'atMs'> : never;

export interface RequesterDriver {
  step(input: Untimed<RequesterInput>): void;
  stop(): void;
}

interface DriveInit {
  /** The id of the request. */
  readonly id: string;
  readonly signal: AbortSignal | undefined;
  readonly perform: (effect: RequesterEffect) => void;
  /** Reports the usage that an agent declared for evaluating the request. */
  readonly onSpent: (agent: Did, spent: Spending) => void;
}

export function driveRequester(agent: Agent, machine: RequesterMachine, init: DriveInit): RequesterDriver {
  const { id, signal, perform, onSpent } = init;
  let timer: ReturnType<typeof setTimeout> | undefined;

  function step(input: Untimed<RequesterInput>): void {
    for (const effect of machine.step({ ...input, atMs: Date.now() })) {
      if (effect.type !== 'set-timer') perform(effect);
      else {
        clearTimeout(timer);
        // Longer delays overflow the platform's timers. An early timer only makes the machine set the next one.
        const delayMs = Math.min(2 ** 31 - 1, effect.dueAtMs - Date.now());
        timer = setTimeout(() => step({ type: 'timer-fired', timer: requesterTimer }), Math.max(0, delayMs));
      }
    }
  }

  function receive(message: Delivered): void {
    const from = message.from as Did;
    if (message.name !== undefined) machine.bidding.names.set(from, message.name);
    if (message.thread !== id) return;
    const isOffer = message.type === 'capability_match';
    if (isOffer && machine.bidding.offers.has(from)) return;
    const spent = isOffer
      ? readFields(offerMarksSchema, message.ext).spent
      : readJobMessage(message).judging?.spent;
    if (spent !== undefined) onSpent(from, spent);
    if (isOffer) step({ type: 'offer', offer: readOffer(message, message.delivery?.identity) });
    else if (message.type === 'progress') step({ type: 'message', from, message: readJobMessage(message) });
  }

  const cancel = () => step({ type: 'cancelled' });
  const noteConnection = () => step({ type: 'connection-changed', isUp: agent.isUp });
  const stops = [
    agent.on('message', receive),
    agent.on('down', noteConnection),
    agent.on('up', noteConnection),
  ];
  if (!agent.isUp) noteConnection();
  signal?.addEventListener('abort', cancel);
  if (signal?.aborted === true) cancel();
  return {
    step,
    stop() {
      clearTimeout(timer);
      for (const stop of stops) stop();
      signal?.removeEventListener('abort', cancel);
    },
  };
}
