/** The CPU time of a hook and of the MCP server that answers it, against an empty Node.js process. */
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import type { startOwnerMesh } from '../documents/owner-mesh.ts';
import { atMost, type BenchPart, readCpuMs, round, skippedGoal } from '../report.ts';

const command = fileURLToPath(new URL('../../../cli/ampmesh.js', import.meta.url));
const hook = fileURLToPath(new URL('../../../cli/mcp/ampmesh-hook.cjs', import.meta.url));
const settleMs = 3_000;

const cases = {
  'after a command': ['after', { tool_name: 'Bash', tool_input: { command: 'ls' } }],
  'before an edit': ['before', { tool_name: 'Edit', tool_input: { file_path: 'cart.ts' } }],
  'after an edit': ['after', { tool_name: 'Edit', tool_input: { file_path: 'cart.ts' } }],
  'after a failure': [
    'failed',
    { tool_input: { command: 'make' }, error: 'The linker cannot find the symbol invoice_total in libshop' },
  ],
} as const;

/** It stops the mesh's node. */
export async function measureHookCost(
  { folder, nodes }: Awaited<ReturnType<typeof startOwnerMesh>>,
  runCount: number,
): Promise<BenchPart> {
  if (process.platform !== 'linux')
    return { figures: {}, goals: [skippedGoal('hook', '<= 2', 'It reads /proc.')] };

  const cwd = join(folder, 'project');
  mkdirSync(cwd);
  const emptyScript = join(folder, 'empty.cjs');
  writeFileSync(emptyScript, '');
  for (const words of [
    'init',
    '-c user.name=bench -c user.email=bench@example.com commit --allow-empty -m start',
  ])
    execFileSync('git', words.split(' '), { cwd, stdio: 'ignore' });

  const node = nodes[0]!;
  const env = {
    ...process.env,
    AMPMESH_HOME: folder,
    AMPMESH_NODE: node.agentUrl,
    AMPMESH_TOKEN: node.agentToken,
  };
  const words = [command, 'mcp', '--assistant', 'claude', '--share', 'work'];
  const server = spawn(process.execPath, words, { cwd, env, stdio: ['pipe', 'ignore', 'ignore'] });
  const exited = once(server, 'exit');
  const registry = join(folder, 'assistant-windows-1');
  const figures: Record<string, number> = {};

  function run(args: readonly string[], input: object, sum: { cpuMs: number; wallMs: number }): void {
    const cpuBeforeMs = readChildrenCpuMs();
    const startedAtMs = performance.now();
    const { stderr } = spawnSync(process.execPath, args, { cwd, input: JSON.stringify(input) });
    if (stderr.length > 0) throw new Error(String(stderr));
    sum.cpuMs += (readChildrenCpuMs() - cpuBeforeMs) / runCount;
    sum.wallMs += (performance.now() - startedAtMs) / runCount;
  }

  function measure(name: string, [event, input]: readonly [string, object]) {
    const args = [hook, '--assistant', 'claude', '--registry', registry, event];
    const empty = { cpuMs: 0, wallMs: 0 };
    const own = { ...empty };
    run(args, { session_id: 'bench', ...input }, { ...empty });

    const serverBeforeMs = readCpuMs([server.pid!]);
    for (let at = 0; at < runCount; at++) {
      run([emptyScript], {}, empty);
      run(args, { session_id: 'bench', ...input }, own);
    }
    const serverMs = (readCpuMs([server.pid!]) - serverBeforeMs) / runCount;

    figures[`${name}: empty process, CPU ms`] = round(empty.cpuMs);
    figures[`${name}: hook, CPU ms`] = round(own.cpuMs);
    figures[`${name}: MCP server, CPU ms`] = round(serverMs);
    figures[`${name}: duration against an empty process`] = round(own.wallMs / empty.wallMs);
    return atMost(
      `${name}: CPU time of hook and server against an empty process`,
      round((own.cpuMs + serverMs) / empty.cpuMs),
      2,
    );
  }

  try {
    while (globSync('*.json', { cwd: registry }).length === 0) {
      if (server.exitCode !== null) throw new Error('The MCP server did not start.');
      await sleep(100);
    }
    await sleep(settleMs);

    const goals = Object.entries(cases).map(([name, one]) => measure(name, one));
    await node.stop();
    return { figures, goals: [...goals, measure('node down', cases['after a failure'])] };
  } finally {
    server.kill();
    await exited;
  }
}

/** Fields 16 and 17 of proc(5), in ticks of 10 ms. */
function readChildrenCpuMs(): number {
  const fields = readFileSync('/proc/self/stat', 'utf8').split(') ').at(-1)!.split(' ');
  return (Number(fields[13]) + Number(fields[14])) * 10;
}
