/** Behaves like a window of Claude Code: starts the installed MCP server, and runs the installed hooks. */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { Client } from '@modelcontextprotocol/client';
import { StdioClientTransport } from '@modelcontextprotocol/client/stdio';
import { until } from '../../harness/nodes.ts';
import type { ServiceMachine } from '../../harness/service-machine.ts';
import { projectOf } from './two-machines.ts';

export type MockWindow = Awaited<ReturnType<typeof openMockWindow>>;

export async function openMockWindow(machine: ServiceMachine) {
  const read = (file: string) => JSON.parse(readFileSync(join(machine.home, file), 'utf8'));
  const { hooks } = read('.claude/settings.json');
  const cwd = projectOf(machine);
  const client = new Client({ name: 'claude-code', version: '1' });
  await client.connect(
    new StdioClientTransport({
      ...read('.claude.json').mcpServers.ampmesh,
      env: machine.env,
      cwd,
      stderr: 'ignore',
    }),
  );

  const transcript = join(machine.home, '.claude/projects/shop/session.jsonl');
  const session = { session_id: randomUUID(), cwd, transcript_path: transcript, permission_mode: 'default' };

  async function run(event: string, fields: object = {}, index = 0) {
    const child = machine.spawnProgram(['sh', '-c', hooks[event][index].hooks[0].command], { cwd });
    child.stdin!.end(JSON.stringify({ ...session, hook_event_name: event, ...fields }));
    const [stdout, stderr, [code]] = await Promise.all([
      text(child.stdout!),
      text(child.stderr!),
      once(child, 'exit'),
    ]);
    return { stdout, stderr, code };
  }

  async function hook(event: string, fields?: object): Promise<string> {
    const { stdout, stderr, code } = await run(event, fields);
    if (stderr !== '' || code !== 0) throw new Error(`The hook ended with ${code}: ${stderr}`);
    return stdout;
  }

  async function call(name: string, given: Record<string, unknown> = {}): Promise<string> {
    const { content, isError } = await client.callTool({ name, arguments: given });
    return `${isError ? 'FAILED ' : ''}${(content[0] as { text: string }).text}`;
  }

  const did = /did:key:\w+/.exec(await call('find_agents'))![0];
  const prompt = (words = 'go ahead') => hook('UserPromptSubmit', { prompt: words });
  await prompt();

  return {
    did,
    client,
    session,
    call,
    hook,
    prompt,
    close: () => client.close(),
    /** The background hook that a `Stop` also starts. */
    wait: () => run('Stop', {}, 1),
    edit: (event: string, file: string) =>
      hook(event, { tool_name: 'Edit', tool_input: { file_path: join(cwd, file) } }),
    succeed: (command = 'ls', stdout = '') =>
      hook('PostToolUse', {
        tool_name: 'Bash',
        tool_input: { command },
        tool_response: { stdout, stderr: '' },
      }),
    fail: (command: string, output: string) =>
      hook('PostToolUseFailure', {
        tool_name: 'Bash',
        tool_input: { command },
        error: `Exit code 1\n${output}`,
      }),
  };
}

/** Repeats a step until its output has this text, and returns that output. */
export async function untilText(wanted: string, step: () => Promise<string>): Promise<string> {
  let output = '';
  await until(async () => {
    output = await step();
    return output.includes(wanted);
  });
  return output;
}
