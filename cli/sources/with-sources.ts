/** Asks the sources through an agent of the command's own. */
import { connectSources } from '../../apps/sources/client/index.ts';
import type { Agent } from '../../client/connection/index.ts';
import type { SourceEvent, Sources } from '../../protocol/sources/index.ts';
import { type AgentFlags, asAgent } from '../connect/as-agent.ts';

export async function withSources<Result>(
  flags: AgentFlags & { readonly asMe?: boolean },
  onEvent: (event: SourceEvent) => void,
  act: (sources: Sources, agent: Agent) => Promise<Result>,
  reconnectMs?: number,
) {
  const key =
    flags.asMe === true ? await (await import('../connect/person-key.ts')).openPersonKey() : undefined;
  const onProgress = (doneCount: number, total: number) => onEvent({ type: 'progress', doneCount, total });
  return asAgent(
    flags,
    key,
    (agent) =>
      act(
        connectSources(agent, {
          onProgress,
          onProvisional: (result) => onEvent({ type: 'provisional', result }),
        }),
        agent,
      ),
    'agent',
    reconnectMs,
  );
}
