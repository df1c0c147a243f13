/** Reports the members of a coalition whose machines no longer answer. */
import type { Did } from '../../../protocol/brand.ts';
import type { LivenessEvent } from '../../../protocol/machines/liveness.ts';
import { type Agent, watchIfSlow } from '../../connection/index.ts';

export function watchMembers(agent: Agent, onEvent: (event: LivenessEvent) => void) {
  const watches = new Map<Did, () => void>();

  return {
    add(member: Did): void {
      if (member !== agent.did && !watches.has(member))
        watches.set(
          member,
          watchIfSlow(agent, () => [member], onEvent),
        );
    },
    stop(): void {
      for (const stop of watches.values()) stop();
    },
  };
}
