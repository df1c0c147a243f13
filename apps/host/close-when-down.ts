/** Lets a process end while its node is away. */
import type { Agent } from '../../client/connection/index.ts';

/** Enough to fail over to another node, and less than the 10 s after which Docker kills a process. */
const graceMs = 5_000;

/** Once `stopping` has aborted, closes an agent that stays without a node. That rejects every call that waits for one. */
export function closeWhenDown(agent: Agent, stopping: AbortSignal, onClose?: () => void): void {
  let timer: NodeJS.Timeout | undefined;
  function check(): void {
    clearTimeout(timer);
    if (!stopping.aborted || agent.isUp) return;
    timer = setTimeout(() => {
      onClose?.();
      agent.close();
    }, graceMs);
  }
  stopping.addEventListener('abort', check);
  agent.on('down', check);
  agent.on('up', check);
  agent.on('over', () => {
    clearTimeout(timer);
    stopping.removeEventListener('abort', check);
  });
}
