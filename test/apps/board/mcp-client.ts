/** An MCP client that starts `ampmesh mcp`, as an assistant does. */
import { Client } from '@modelcontextprotocol/client';
import { StdioClientTransport } from '@modelcontextprotocol/client/stdio';
import { bin } from '../../harness/command.ts';

export type McpClient = Awaited<ReturnType<typeof startMcpClient>>;

export async function startMcpClient(
  cwd: string,
  env: Record<string, string>,
  program = bin,
  flags: readonly string[] = [],
) {
  const transport = new StdioClientTransport({
    command: process.execPath,
    args: [program, 'mcp', ...flags],
    env,
    cwd,
    stderr: 'ignore',
  });
  const client = new Client({ name: 'assistant', version: '1' });
  await client.connect(transport);
  const { pid } = transport;
  return {
    client,
    kill: () => process.kill(pid!, 'SIGKILL'),
    async call(name: string, given: Record<string, unknown> = {}): Promise<string> {
      const { content, isError } = await client.callTool({ name, arguments: given });
      return `${isError ? 'FAILED ' : ''}${(content[0] as { text: string }).text}`;
    },
  };
}

export function readTaken(text: string) {
  const [, id, fencing, base] =
    /^You hold task (\S+) under the fencing number (\d+)\. Its base commit is (\w+)/.exec(text) ?? [];
  return id === undefined ? undefined : { id, fencing: Number(fencing), base: base! };
}
