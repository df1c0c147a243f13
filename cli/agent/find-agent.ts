/** Resolves a name given on the command line to a local agent. */
import { existsSync, readdirSync } from 'node:fs';
import { folderOfAgent, folderOfAgents, lastFileOf } from '../../apps/host/agent-home.ts';
import { auditFileOf } from '../../apps/llm/agent-file/audit-log.ts';
import { readAgentFile } from '../../apps/llm/agent-file/read-agent-file.ts';
import { AmpError } from '../../protocol/errors.ts';

/**
 * Resolves an agent's name to its folder. `writer` and `writer.yaml` both mean `writer-0`.
 * @param withTools also finds shared MCP servers, which have an audit log but no agent file
 * @throws AmpError AMP-1502 that lists the existing agents
 */
export function findKeptAgent(
  said: string,
  { withTools = false } = {},
): { readonly name: string; readonly folder: string } {
  const stem = /\.ya?ml$/i.test(said) ? readAgentFile(said).name : said;
  const all = existsSync(folderOfAgents()) ? readdirSync(folderOfAgents()) : [];
  const markers = withTools ? [lastFileOf, auditFileOf] : [lastFileOf];
  const known = all.filter((candidate) =>
    markers.some((fileOf) => existsSync(fileOf(folderOfAgent(candidate)))),
  );
  const name = [stem, `${stem}-0`].find((candidate) => known.includes(candidate));
  if (name !== undefined) return { name, folder: folderOfAgent(name) };
  throw new AmpError(
    'AMP-1502',
    `No LLM agent${withTools ? ' or shared MCP server' : ''} "${stem}" has run on this machine. Known agents: ${known.slice(0, 20).join(', ') || 'none'}.`,
  );
}
