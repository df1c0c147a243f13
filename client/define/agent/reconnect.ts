/** Lets an agent's calls ride out the loss of its node. */
import { type Agent, sleep, waitFor } from '../../connection/index.ts';

/** Resolves once the agent is attached. Rejects if it stops or gives up first. */
export async function whenUp(agent: Agent, signal: AbortSignal): Promise<void> {
  signal.throwIfAborted();
  if (!agent.isUp) {
    await waitFor({ signal }, (resolve, reject) => [
      agent.on('up', () => resolve()),
      agent.on('over', reject),
    ]);
  }
}

/** Time for the socket to close too, after a request to the node has failed. */
const noticeMs = 500;

/** Runs an HTTP request to the agent's node, and repeats it if it has failed because that node was lost. */
export async function repeatIfNodeLost<Value>(
  agent: Agent,
  signal: AbortSignal,
  send: () => Promise<Value>,
): Promise<Value> {
  for (;;) {
    await whenUp(agent, signal);
    let isLost = false;
    const stop = agent.on('down', () => {
      isLost = true;
    });

    try {
      return await send();
    } catch (error) {
      // `fetch` reports a broken connection as a TypeError.
      if (error instanceof TypeError) await sleep(noticeMs, signal);
      if (!isLost) throw error;
    } finally {
      stop();
    }
  }
}
