/** The tools that an agent's file names, with its permissions applied. */
import type { Agent } from '../../../client/connection/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { suggest } from '../../../protocol/formatting/suggest.ts';
import { errorTextOf } from '../../jobs/job/index.ts';
import { type AgentTool, borrowTools, nameApart } from '../agent/index.ts';
import type { ToolEntry } from '../agent-file/agent-fields.ts';
import type { Secrets } from '../agent-file/read-agent-file.ts';

interface FileToolsInit {
  /** The working directory of the MCP servers. */
  readonly folder: string;
  readonly secrets: Secrets;
  readonly warn: (line: string) => void;
  /** The tools are called for other programs, so they keep their names, and their results keep all content. */
  readonly isRelayed?: boolean;
}

/** @throws AmpError AMP-2103 for a server that does not start, or lacks a tool that the file names */
export async function openFileTools(
  entries: readonly ToolEntry[],
  { folder, secrets, warn, isRelayed = false }: FileToolsInit,
) {
  /** Updated in place when a server's tools change, so that each answer starts with the current list. */
  const currentTools: AgentTool[] = [];
  const byEntry = entries.map((): readonly AgentTool[] => []);
  const listeners = new Set<() => void>();

  function setTools(at: number, offered: readonly AgentTool[]): void {
    const tools = permitTools(offered, entries[at]!, at, isRelayed);
    const names = tools.map((tool) => `${tool.name}${tool.needsApproval ? ' (asks a person)' : ''}`);
    if (!isRelayed) warn(`has the tools ${names.join(', ') || '(none)'}`);
    byEntry[at] = tools;
    currentTools.splice(0, currentTools.length, ...nameApart(byEntry.flat()));
    for (const listener of listeners) listener();
  }

  const servers: { close(): Promise<void> }[] = [];
  const close = async () => void (await Promise.all(servers.map((server) => server.close())));
  try {
    for (const [at, entry] of entries.entries()) {
      if (entry.mcp === undefined) continue;
      const { openMcpTools } = await import('./mcp-tools.ts');
      const server = await openMcpTools(entry, folder, secrets, {
        onChange: (tools) => setTools(at, tools),
        onProblem: warn,
        isRelayed,
      });
      servers.push(server);
      checkEntry(server.tools, entry, at);
      setTools(at, server.tools);
    }
  } catch (error) {
    await close();
    throw error;
  }

  /** Fails if borrowed tools are unavailable, so that the task is retried instead of answered without them. */
  const borrowFor = (agent: Agent) => async (signal: AbortSignal) => {
    const borrowed = entries.map(async (entry, at) => {
      if (entry.agent === undefined) return [];
      const tools = await borrowTools(agent, entry.agent, signal).catch((error: unknown) => {
        throw new AmpError('AMP-2103', `The tools of ${entry.agent} cannot be used: ${errorTextOf(error)}.`);
      });
      checkEntry(tools, entry, at);
      return permitTools(tools, entry, at);
    });
    return (await Promise.all(borrowed)).flat();
  };
  function onChange(listener: () => void): () => void {
    listeners.add(listener);
    return () => void listeners.delete(listener);
  }
  return { own: currentTools as readonly AgentTool[], borrowFor, onChange, close };
}

function checkEntry(offered: readonly AgentTool[], entry: ToolEntry, at: number): void {
  const { only, reads, approve = [] } = entry;
  const names = offered.map(({ name }) => name);
  // A mistyped name under `approve` would let the real tool run unasked.
  const unknown = [...(only ?? []), ...(reads ?? []), ...(typeof approve === 'string' ? [] : approve)].find(
    (name) => !names.includes(name),
  );
  if (unknown !== undefined) {
    throw new AmpError(
      'AMP-2103',
      `There is no tool "${unknown}".${suggest(unknown, names)} There are ${names.join(', ')}.`,
    );
  }
  if (permitTools(offered, entry, at).length === 0) {
    throw new AmpError(
      'AMP-2103',
      `Entry ${at + 1} of \`tools\` allows none of its tools (${names.join(', ')}). List the read-only tools under \`reads\`.`,
    );
  }
}

function permitTools(
  offered: readonly AgentTool[],
  entry: ToolEntry,
  at: number,
  isRelayed = false,
): readonly AgentTool[] {
  // Borrowed tools need no approval here, because the lending agent applies its own approval rules.
  const { only, reads, approve = entry.agent === undefined ? 'writes' : 'none' } = entry;
  const allowed = offered
    .map((tool) => ({ ...tool, isWrite: reads === undefined ? tool.isWrite : !reads.includes(tool.name) }))
    .filter((tool) => (only?.includes(tool.name) ?? true) && (entry.may === 'write' || !tool.isWrite));
  return allowed.map((tool) => ({
    ...tool,
    // Restrict the name to what every provider accepts and what is a valid function name in generated code.
    name: isRelayed ? tool.name : tool.name.replaceAll(/\W|^(?=\d)/g, '_').slice(0, 60),
    needsApproval:
      typeof approve === 'string'
        ? approve === 'all' || (approve === 'writes' && tool.isWrite)
        : // In an agent file, a list replaces the default. For a shared server, it adds to it.
          approve.includes(tool.name) || (isRelayed && tool.isWrite),
    // The lender knows a repeated call by its key, and answers with the first result.
    isWrite: tool.isWrite && entry.agent === undefined,
    price: entry.price,
    limit: entry.budget && { name: String(at), ...entry.budget },
    sharedWith: entry.share,
  }));
}
