/** The limits on the records of connected agents, and which of their capabilities were refused. */
import type { GossipIndex } from '../../../discovery/gossip/gossip-index.ts';
import { discoveryLimits } from '../../../discovery/limits.ts';
import type { AgentLink, LocalAgent, LocalAgents } from '../presence/index.ts';

const { recordsMax, recordsPerAgentMax, recordsPerNodeMax } = discoveryLimits;
/** Record limit for all connected agents of one issued token, since a token holder can create agents freely. */
export const recordsPerTokenMax = recordsPerNodeMax / 10;

const reasons = {
  agent: `An agent has at most ${recordsPerAgentMax} capabilities. A withdrawn one still counts for one day.`,
  token: `The connected agents that use one token have at most ${recordsPerTokenMax} capabilities per node.`,
  node: `A node has at most ${recordsPerNodeMax} capabilities, and a mesh ${recordsMax}.`,
} as const;

export type RecordLimit = keyof typeof reasons;

export interface RefusedRecords {
  readonly agent: LocalAgent;
  readonly capabilities: readonly string[];
  readonly reason: string;
}

export class RecordQuota {
  readonly #local: LocalAgents;
  readonly #index: GossipIndex;
  /** The refusals of each connection, which are forgotten when it ends. */
  readonly #refused = new WeakMap<AgentLink, Map<string, RecordLimit>>();

  constructor(local: LocalAgents, index: GossipIndex) {
    this.#local = local;
    this.#index = index;
  }

  /** Returns the limit that this announcement would exceed. */
  findLimit(agent: LocalAgent, capability: string): RecordLimit | undefined {
    const known = this.#index.recordOf(agent.did, capability)?.body;
    if (known !== undefined && known.withdrawn !== true) return undefined;

    const addedCount = known === undefined ? 1 : 0;
    if (this.#index.heldOf(agent.did).length + addedCount > recordsPerAgentMax) return 'agent';
    if (this.countForToken(agent) + addedCount > recordsPerTokenMax) return 'token';
    const isFull = this.#index.isFullFor({ agent: agent.did, node: agent.attachment.node });
    return known === undefined && isFull ? 'node' : undefined;
  }

  /** The records of all connected agents that have this agent's token, if that is an issued one. */
  countForToken({ link }: LocalAgent): number {
    const token = link?.access?.hash;
    if (token === undefined) return 0;
    return this.#local
      .listOnline()
      .reduce(
        (sum, agent) => sum + (agent.link?.access?.hash === token ? this.#index.heldOf(agent.did).length : 0),
        0,
      );
  }

  /** Remembers a refusal for `listRefused`, and returns its text. */
  noteRefused({ link }: LocalAgent, capability: string, limit: RecordLimit): string {
    if (link !== undefined) {
      const refused = this.#refused.get(link) ?? new Map<string, RecordLimit>();
      if (refused.size < recordsPerAgentMax) this.#refused.set(link, refused.set(capability, limit));
    }
    return `"${capability}" was not announced. ${reasons[limit]}`;
  }

  noteAnnounced({ link }: LocalAgent, capability: string): void {
    if (link !== undefined) this.#refused.get(link)?.delete(capability);
  }

  listRefused(): readonly RefusedRecords[] {
    return this.#local.listOnline().flatMap((agent) => {
      const refused = this.#refused.get(agent.link!) ?? new Map<string, RecordLimit>();
      const [limit] = refused.values();
      return limit === undefined ? [] : { agent, capabilities: [...refused.keys()], reason: reasons[limit] };
    });
  }
}
