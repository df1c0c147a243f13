/** Connects a defined agent whose library runs inside its node. The node holds its key, and it never reconnects. */
import type { Did } from '../../../protocol/brand.ts';
import type { ThinHost } from '../../../protocol/connections/thin.ts';
import {
  type Agent,
  type AgentInit,
  type CapabilityAnnouncement,
  connectAgent,
  createMemoryStore,
} from '../../connection/index.ts';
import type { UsageLog } from '../../models/index.ts';
import type { SkillRunnerInit } from '../serving/run-skill.ts';

export interface Hosting extends Pick<ThinHost, 'node' | 'transport'>, Pick<SkillRunnerInit, 'reserve'> {
  /** The secret from the agent's first join. */
  readonly resume: string | undefined;
  /** Called before any handler runs. */
  onJoined(agent: Agent): void;
  openUsageLog(agent: Did): UsageLog | undefined;
}

const needsDid = ({ capability }: CapabilityAnnouncement) => capability?.startsWith('amp:tool:') === true;

export async function connectHosted(
  terms: Pick<AgentInit, 'name' | 'graph' | 'threshold' | 'takesDirectVotes'>,
  listCapabilities: (did: string) => readonly CapabilityAnnouncement[],
  { node, transport, resume, onJoined }: Hosting,
): Promise<Agent> {
  const agent = await connectAgent({
    ...terms,
    ...(resume !== undefined && { resume }),
    nodes: [node],
    transport,
    // The secret belongs to the agent, so it must not reach the files of the node's user.
    store: createMemoryStore(),
    capabilities: listCapabilities('').filter((capability) => !needsDid(capability)),
    reconnectMs: 0,
  });
  onJoined(agent);

  for (const capability of listCapabilities(agent.did).filter(needsDid)) agent.announce(capability);
  return agent;
}
