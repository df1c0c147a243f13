/** Calls a shared tool once. Nothing repeats the call. */
import { AmpError } from '../../protocol/errors.ts';
import { suggest } from '../../protocol/suggest.ts';
import type { Agent } from '../connection/index.ts';
import { requestTask } from '../work/index.ts';
import { type FindToolsInit, findToolServers, writeRequest } from './find-tools.ts';
import {
  type SharedToolResult,
  type ToolProgress,
  toolProgressSchema,
  toolResultSchema,
} from './tool-protocol.ts';

export interface CallToolInit extends Pick<FindToolsInit, 'credential' | 'signal'> {
  /** Receives the tool's progress, and a notice if the call waits for approval. */
  readonly onProgress?: ((progress: ToolProgress) => void) | undefined;
}

/** A call may wait for a person's approval. */
const callMs = 3_600_000;
/** No event tells an agent that another node's agent has gone. Two checks in a row must miss it. */
const checkMs = 2_000;

/**
 * A failure of the tool, a refusal and a denial are results with `isError`. Aborting `signal` cancels the call.
 * @throws AmpError AMP-2705 if no such server is online, AMP-1407 if the server was lost during the call
 */
export async function callTool(
  agent: Agent,
  id: string,
  input: Readonly<Record<string, unknown>>,
  init: CallToolInit = {},
): Promise<SharedToolResult> {
  const servers = await findToolServers(agent);
  const server = servers.find(({ name }) => id.startsWith(`${name}/`));
  if (server === undefined) {
    const hint = suggest(
      id.split('/')[0]!,
      servers.map(({ name }) => name),
    );
    throw new AmpError(
      'AMP-2705',
      `No server that is online has the tool "${id.slice(0, 200)}". An id is SERVER/NAME.${hint}`,
    );
  }
  const request = await writeRequest(
    agent,
    { call: { name: id.slice(server.name.length + 1), input } },
    init,
  );
  const lost = new AbortController();
  let missedCount = 0;
  const timer = setInterval(async () => {
    const [known] = await agent.listAgents([server.did]).catch(() => []);
    missedCount = known?.isOnline === true ? 0 : missedCount + 1;
    const what = `The server ${server.name} was lost during the call, which may or may not have taken effect.`;
    if (missedCount >= 2)
      lost.abort(new AmpError('AMP-1407', what, {}, undefined, 'Check before you call again.'));
  }, checkMs);
  try {
    const { content } = await requestTask(agent, server.did, request, {
      deadlineMs: callMs,
      signal: AbortSignal.any([lost.signal, ...(init.signal === undefined ? [] : [init.signal])]),
      onPartial: (part) => init.onProgress?.(toolProgressSchema.safeParse(part).data ?? {}),
    });
    return toolResultSchema.parse(JSON.parse(String(content)));
  } finally {
    clearInterval(timer);
  }
}
