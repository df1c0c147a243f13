/** Calls a shared tool once. Nothing repeats the call. */
import { AmpError } from '../../protocol/errors.ts';
import { suggest } from '../../protocol/formatting/suggest.ts';
import { type Agent, explainAbsence } from '../connection/index.ts';
import { findToolServers } from './find-tools.ts';
import { requestServer, type ToolRequestInit } from './request-server.ts';
import { type SharedToolResult, toolResultSchema } from './tool-protocol.ts';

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
  const servers = await findToolServers(agent, true);
  // One instance has the id `NAME~END/TOOL`, with the end of its DID.
  const instances = servers.flatMap(({ name, instances: dids = [] }) =>
    dids.map((did) => ({ did, name: `${name.replace(/~\w{8}$/, '')}~${did.slice(-8)}` })),
  );
  const server = [...servers, ...instances].find(({ name }) => id.startsWith(`${name}/`));
  if (server === undefined) {
    const wanted = id.split('/')[0]!;
    const absence = await explainAbsence(agent, wanted);
    const hint = suggest(
      wanted,
      servers.map(({ name }) => name),
    );
    throw new AmpError(
      'AMP-2705',
      `No server that is online has the tool "${id.slice(0, 200)}". ${absence ?? `An id is SERVER/NAME.${hint}`}`,
    );
  }
  const call = { name: id.slice(server.name.length + 1), input };
  return toolResultSchema.parse(await requestServer(agent, server, { call }, callMs, init));
}
