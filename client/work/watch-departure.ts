/** Decides from the node's liveness events that an agent has left, such as a requester or worker that was killed. */
import type { Did } from '../../protocol/brand.ts';
import { describeSilence, type LivenessEvent } from '../../protocol/machines/liveness.ts';
import { type Agent, makeId, watchIfSlow } from '../connection/index.ts';

export interface DepartureInit {
  readonly did: Did;
  /** How long the agent may be offline. @default twice the time for which an agent tries to reach another node */
  readonly awayMs?: number | undefined;
  /** A verdict on its machine that ends the wait sooner. Use `suspect` only if another agent may repeat the work. */
  readonly endsOn?: 'suspect' | 'lost' | undefined;
}

const goneMs = 60_000;

/**
 * Calls `onGone` once, with a clause that says why, and returns a function that stops watching. A node does not know
 * every remote agent, so halfway through `awayMs` a message is sent, whose delivery counts as presence.
 */
export function onceGone(
  agent: Agent,
  { did, awayMs = goneMs, endsOn }: DepartureInit,
  onGone: (reason: string) => void,
): () => void {
  let reason = '';
  let probe = '';
  let timer: ReturnType<typeof setTimeout> | undefined;

  function onEvent(event: LivenessEvent): void {
    const { verdict, isOnline } = event;
    reason = verdict === 'alive' ? 'it is not connected' : describeSilence(event);

    if (endsOn !== undefined && (verdict === endsOn || verdict === 'lost')) giveUp();
    else if (isOnline) stopCountdown();
    else timer ??= setTimeout(sendProbe, awayMs / 2);
  }

  function sendProbe(): void {
    probe = makeId();
    timer = setTimeout(giveUp, awayMs / 2);
    const ttlMs = Math.max(1_000, awayMs);
    // A refusal counts as a message that was not delivered.
    void Promise.allSettled([
      agent.send({ type: 'progress', id: probe, to: did, task: probe, fencing: 0, ttlMs }),
    ]);
  }

  function stopCountdown(): void {
    clearTimeout(timer);
    timer = undefined;
    probe = '';
  }

  function giveUp(): void {
    stop();
    onGone(reason);
  }

  function stop(): void {
    stopCountdown();
    for (const end of endings) end();
  }

  const endings = [
    watchIfSlow(agent, () => [did], onEvent),
    agent.on('receipt', ({ level, ids }) => {
      if (level !== 'delivered' || !ids.includes(probe)) return;
      stopCountdown();
      timer = setTimeout(sendProbe, awayMs / 2);
    }),
    // The loss of this agent's own node is no evidence about the other agent.
    agent.on('down', stopCountdown),
    agent.on('over', stop),
  ];
  return stop;
}
