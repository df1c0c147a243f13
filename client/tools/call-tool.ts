/** Calls a shared tool once. Nothing repeats the call. */
import { AmpError } from '../../protocol/errors.ts';
import { suggest } from '../../protocol/formatting/suggest.ts';
import { type Agent, explainAbsence } from '../connection/index.ts';
import { requestServer, type ToolRequestInit } from './request-server.ts';
import { type SharedToolResult, toolResultSchema } from './tool-protocol.ts';
import { findServerOf, type ToolServer } from './tool-servers.ts';

export type CallToolInit = ToolRequestInit;

/** A call may wait for a person's approval. */
const callMs = 3_600_000;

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
  return callServer(agent, await requireServerOf(agent, id), id, input, init);
}

/** Like `callTool`, for a caller that has looked the server up. */
export async function callServer(
  agent: Agent,
  server: ToolServer,
  id: string,
  input: Readonly<Record<string, unknown>>,
  init: CallToolInit,
): Promise<SharedToolResult> {
  const call = { name: id.slice(server.name.length + 1), input };
  return toolResultSchema.parse(await requestServer(agent, server, { call }, callMs, init));
}

/** @throws AmpError AMP-2705 if no such server is online */
export async function requireServerOf(agent: Agent, id: string): Promise<ToolServer> {
  const { server, names } = await findServerOf(agent, id);
  if (server !== undefined) return server;

  const wanted = id.split('/')[0]!;
  const hint = (await explainAbsence(agent, wanted)) ?? `An id is SERVER/NAME.${suggest(wanted, names)}`;
  throw new AmpError('AMP-2705', `No server that is online has the tool "${id.slice(0, 200)}". ${hint}`);
}
