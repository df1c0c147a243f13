/** Only its asker ends a job. When that was killed, each member has to notice by itself. */
import type { Agent } from '../connection/index.ts';
import type { Space } from '../space/index.ts';
import { onceGone } from '../work/index.ts';

/** The answer ends the watch. A space without promised parts was not made by `ask`, and may outlive whoever opened it. */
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
