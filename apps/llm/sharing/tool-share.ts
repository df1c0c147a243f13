/** The agent that shares one MCP server. It announces each tool, and runs calls under the owner's audience and approvals. */

import { type Agent, connectAgent, createAgentKey, readAgentKey } from '../../../client/connection/index.ts';
import { describeTool, describeToolServer, openAiAccessOf, reasonOf } from '../../../client/internal.ts';
import { restrictedTag, toAudienceTags } from '../../../protocol/privacy/index.ts';
import type { AgentKind, AgentSeat } from '../../host/agent-kind.ts';
import { type AgentTool, serveTools } from '../agent/index.ts';
import { openAuditLog } from '../agent-file/audit-log.ts';
import type { Secrets } from '../agent-file/read-agent-file.ts';
import { openFileTools } from '../tools/file-tools.ts';
import { describeToolShare } from './describe-share.ts';
import { announce } from './model-share.ts';
import { type ToolShareSettings, toolShareSchema } from './share-settings.ts';

/** Nodes keep 64 records of an agent, so further agents announce the further tools. */
const recordsPerAgent = 63;
const toolsMax = 16 * recordsPerAgent - 1;

interface ToolShareInit {
  /** The working directory of the server's command. */
  readonly folder: string;
  readonly secrets: Secrets;
  readonly warn: (line: string) => void;
}

/** Starts the MCP server. @throws AmpError AMP-2103 if it does not start, or lacks a tool that the settings name */
export async function openToolShareKind(
  name: string,
  settings: ToolShareSettings,
  init: ToolShareInit,
): Promise<AgentKind & { readonly tools: readonly AgentTool[] }> {
  const { with: audience, ...entry } = toolShareSchema.parse(settings);
  const tools = await openFileTools([{ ...entry, share: false }], { ...init, isRelayed: true });
  return {
    name,
    tools: tools.own,
    capabilities: [],
    fatalErrors: ['no-right'],
    serve(seat) {
      const { agent, store, folder, warn } = seat;
      const log = openAuditLog(folder, agent, warn);
      const stop = serveTools(agent, {
        tools: tools.own,
        audience,
        store,
        audit: log.record,
        onProblem: warn,
      });
      const index = openIndex(seat);
      function update(): void {
        if (tools.own.length > toolsMax) {
          warn(`has ${tools.own.length} tools. Searches find only the first ${toolsMax}.`);
        }
        const described = tools.own.slice(0, toolsMax).map((tool) => describeTool(agent.did, tool));
        const server = describeToolServer(name, audience === undefined);
        const tags = [
          ...(server.tags ?? []),
          ...(audience === undefined ? [] : [restrictedTag, ...toAudienceTags(audience, 'with:')]),
        ];
        index.set([{ ...server, tags }, ...described]);
        const summary = describeToolShare(tools.own, audience);
        seat.note(`shares ${summary}`);
        seat.onHealth?.({ summary });
      }
      update();
      const stopAnnouncing = tools.onChange(update);
      return async () => {
        stopAnnouncing();
        stop();
        await index.close();
        await log.flush();
      };
    },
    close: tools.close,
  };
}

function openIndex({ agent, store, warn }: AgentSeat) {
  const agents: Agent[] = [agent];
  let updating = Promise.resolve();

  async function connect(number: number): Promise<Agent> {
    const { baseURL, apiKey: token } = openAiAccessOf(agent);
    const url = baseURL.replace(/^http/, 'ws').replace(/\/v1$/, '/amp/mesh');
    let saved = store.load('index-keys', String(number));
    if (saved === undefined) {
      const newKey = await createAgentKey();
      saved = await newKey.export();
    }
    store.save('index-keys', String(number), saved);
    const name = `${agent.name.slice(0, 54)}-index${number}`;
    const further = await connectAgent({
      nodes: [{ url, token }],
      name,
      key: await readAgentKey(saved),
      reconnectMs: 3_600_000,
    });
    further.on('error', (error) => warn(error.message));
    return further;
  }

  async function set(records: readonly Agent['capabilities'][number][]): Promise<void> {
    while (agents.length * recordsPerAgent < records.length) agents.push(await connect(agents.length));
    for (const [at, toolAgent] of agents.entries()) {
      const own = records.slice(at * recordsPerAgent, (at + 1) * recordsPerAgent);
      // Numbers, because a withdrawn name counts against the limit for a day.
      announce(
        toolAgent,
        own.map((record, number) => ({ ...record, capability: `tool-${number}` })),
      );
    }
  }

  return {
    set(records: Parameters<typeof set>[0]): void {
      updating = updating
        .then(() => set(records))
        .catch((error) => warn(`could not announce its tools: ${reasonOf(error)}`));
    },
    async close(): Promise<void> {
      await updating;
      for (const further of agents.slice(1)) further.close();
    },
  };
}
