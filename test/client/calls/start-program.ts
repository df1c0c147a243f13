/** Runs `agent-program.ts` until the test ends, and collects its lines. */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect, onTestFinished } from 'vitest';
import type { NodeProcess } from '../../../node/local/spawn-node.ts';
import { until } from '../../harness/nodes.ts';
import type { ProgramInit } from './agent-program.ts';

const ownClient = join(import.meta.dirname, '../../../client.ts');
export const addressOf = ({ agentUrl, agentToken }: NodeProcess) => ({ url: agentUrl, token: agentToken });

export async function startProgram(name: string, node: NodeProcess, more: Partial<ProgramInit> = {}) {
  const init: ProgramInit = { client: ownClient, name, nodes: [addressOf(node)], ...more };
  const program = join(import.meta.dirname, 'agent-program.ts');
  const child = spawn(process.execPath, [program, JSON.stringify(init)], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  onTestFinished(() => void child.kill('SIGKILL'));
  const lines: string[] = [];
  createInterface({ input: child.stdout }).on('line', (line) => lines.push(line));
  await until(() => lines.length > 0 || child.exitCode !== null);
  expect(lines[0]).toBe('ready');
  const list = (word: string) =>
    lines.filter((line) => line.startsWith(`${word} `)).map((line) => line.slice(word.length + 1));
  return { child, list };
}
