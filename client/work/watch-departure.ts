/** Detects that an agent has left permanently, such as a requester or worker that was killed. */
import type { Did } from '../../protocol/brand.ts';
import type { Agent } from '../connection/index.ts';
import { makeId } from '../connection/index.ts';

/** Twice the time for which an agent tries to reach another node. */
const goneMs = 60_000;
/** Presence is polled, because a node does not notify agents of departures. */
const lookCount = 6;

/**
 * Calls `onGone` once an agent has been detached for `awayMs`, and returns a function that stops watching. A node does
 * not know every remote agent, so halfway through a probe is sent; its delivery counts as presence.
 */
export function onceGone(
  agent: Agent,
  { did, awayMs = goneMs }: { readonly did: Did; readonly awayMs?: number | undefined },
  onGone: () => void,
): () => void {
  let missedCount = 0;
  let probe = '';
  let isStopped = false;

  async function look(): Promise<void> {
    const isThere = (await agent.listAgents([did])).some((one) => one.did === did && one.isOnline);
    if (isStopped) return;
    missedCount = isThere ? 0 : missedCount + 1;
    if (missedCount >= lookCount) {
      stop();
      onGone();
    } else if (missedCount === lookCount / 2) {
      probe = makeId();
      await agent.send({
        type: 'progress',
        id: probe,
        to: did,
        task: probe,
        fencing: 0,
        ttlMs: Math.max(1_000, awayMs),
      });
    }
  }

  function stop(): void {
    isStopped = true;
    clearInterval(timer);
    for (const end of endings) end();
  }

  const timer = setInterval(() => {
    // A failed query to the local node is no evidence about the other agent. The next check decides.
    if (agent.isUp) void Promise.allSettled([look()]);
  }, awayMs / lookCount);
  const endings = [
    agent.on('receipt', ({ level, ids }) => {
      if (level === 'delivered' && ids.includes(probe)) missedCount = 0;
    }),
    agent.on('over', stop),
  ];
  return stop;
}
