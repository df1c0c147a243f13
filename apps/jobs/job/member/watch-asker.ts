/** Only the requester can end a job, so each member must detect for itself that the requester has died. */
import type { Agent } from '../../../../client/connection/index.ts';
import { onceGone } from '../../../../client/internal.ts';
import type { Space } from '../../../../client/space/index.ts';

/**
 * Watches the requester, and returns a function that stops the watch. The watch applies only to spaces made by
 * `ask`; other spaces may outlive their creator.
 */
export function watchAsker(
  { agent, space, awayMs }: { agent: Agent; space: Space; awayMs?: number | undefined },
  onGone: () => void,
): () => void {
  let stop = space.onChange(look);
  function look(): void {
    const { asker, providers } = space.view();
    if (asker === undefined || providers.size === 0) return;
    stop();
    stop = onceGone(agent, { did: asker, awayMs }, onGone);
  }
  look();
  return () => stop();
}
