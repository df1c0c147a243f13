/** Presence checks for agents that send no heartbeats. They poll, because a node does not notify agents of departures. */
import type { Did } from '../../protocol/brand.ts';
import type { Agent } from '../connection/index.ts';

/**
 * Checks an agent's presence now and every `everyMs`. `see` gets how long the agent has been detached (0 if attached)
 * and an id of its last attachment, which changes when it restarts. Returns a function that stops.
 */
export function watchPresence(
  agent: Agent,
  did: Did,
  everyMs: number,
  see: (awayMs: number, attachment: string | undefined) => void,
): () => void {
  let seenAtMs = Date.now();
  let attachment: string | undefined;
  const look = async (): Promise<void> => {
    const found = (await agent.listAgents([did])).find((one) => one.did === did && one.isOnline);
    if (found !== undefined) {
      seenAtMs = Date.now();
      attachment = `${found.node} ${found.expiresAt}`;
    }
    see(Date.now() - seenAtMs, attachment);
  };
  // A failed query to the local node is no evidence about the other agent.
  const lookAgain = (): void => void look().catch(() => undefined);
  lookAgain();
  const timer = setInterval(lookAgain, everyMs);
  return () => clearInterval(timer);
}
