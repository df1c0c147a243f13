/** Real Qwen Code and opencode use the official filesystem MCP server on another node. Only their model is scripted. */
import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { readView } from '../../../node/local/node-client.ts';
import type { PendingApproval } from '../../../node/runtime/decisions/approval-service.ts';
import { buildCommand } from '../../../scripts/build-command.ts';
import { configureAgents, installAgents, startScriptedModel } from '../../apps/board/real-agents.ts';
import { nodesAsProcesses, until } from '../../harness/nodes.ts';

const mesh = nodesAsProcesses();
const server = join(
  import.meta.dirname,
  '../../node_modules/@modelcontextprotocol/server-filesystem/dist/index.js',
);
let command: string;
let path: string;

beforeAll(async () => {
  path = installAgents();
  command = await buildCommand(join(mesh.folder, 'package'));
  for (let at = 0; at < 2; at++) await mesh.start({ command });
}, 900_000);
afterAll(() => mesh.stop());

test.each([
  ['qwen', '--approval-mode', 'yolo'],
  ['opencode', 'run'],
])('%s finds a tool, whose call waits for approval', { timeout: 900_000 }, async (program, ...flags) => {
  const [files, home] = ['files-', 'home-'].map((name) => mkdtempSync(join(mesh.folder, name))) as [
    string,
    string,
  ];
  const file = join(files, 'note.txt');
  const model = await startScriptedModel(({ toolResults: [found, written] }) => {
    if (found === undefined) {
      return { tool: 'search_tools', input: { query: 'create a new file with this content' } };
    }
    const id = new RegExp(`${program}/write_file`).exec(found)?.[0];
    if (id === undefined || written !== undefined) return `Result: ${written ?? found}`;
    return { tool: 'call_tool', input: { id, arguments: { path: file, content: 'Tea' } } };
  });
  onTestFinished(model.stop);
  const configured = configureAgents(home, path, model.url);
  function run(at: number, name: string, ...words: string[]) {
    const { agentUrl: AMPMESH_NODE, agentToken: AMPMESH_TOKEN } = mesh.nodes[at]!;
    const env = { ...configured, PWD: home, AMPMESH_NODE, AMPMESH_TOKEN };
    const child = spawn(name, words, { cwd: home, env, stdio: ['ignore', 'pipe', 'ignore'] });
    onTestFinished(() => void child.kill());
    return text(child.stdout);
  }
  void run(0, 'node', command, 'tools', 'share', `node "${server}" "${files}"`, '--name', program);
  await until(async () =>
    (await run(1, 'node', command, 'tools', 'write a file')).includes(`${program}/write_file`),
  );
  await run(1, 'node', command, 'mcp', 'install', '--yes', '--tools', 'all');

  const said = run(1, program, ...flags, 'Write a note');
  let waiting = undefined as PendingApproval | undefined;
  let isOver = false;
  void said.then(() => {
    isOver = true;
  });
  await until(async () => {
    waiting = (await readView<PendingApproval[]>(mesh.nodes[0]!, '/approvals')).find(({ answer }) => !answer);
    return waiting !== undefined || isOver;
  });
  expect([waiting?.question ?? (await said), existsSync(file)]).toEqual([
    expect.stringContaining('write_file with'),
    false,
  ]);
  const body = JSON.stringify({ verdict: 'approve' });
  await readView(mesh.nodes[0]!, `/approvals/${waiting!.id}`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body,
  });
  expect([await said, readFileSync(file, 'utf8')]).toEqual([
    expect.stringContaining('Successfully wrote'),
    'Tea',
  ]);
});
