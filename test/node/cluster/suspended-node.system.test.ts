/** A node whose process exists but is suspended. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { exitCodes } from '../../../cli/terminal/exit.ts';
import { type NodeProcess, startTimeoutMs } from '../../../node/local/spawn-node.ts';
import { bin, spawnNode } from '../../harness/command.ts';

const data = mkdtempSync(join(tmpdir(), 'ampmesh-suspended-'));
const env = { PATH: process.env.PATH, AMPMESH_HOME: join(data, 'home') };
let node: NodeProcess;

beforeAll(async () => {
  node = await spawnNode({ name: 'sleeper', mesh: 'suspended', data });
}, startTimeoutMs);
afterEach(() => void node.process.kill('SIGCONT'));
afterAll(async () => {
  await node.kill();
  rmSync(data, { recursive: true });
});

test('doctor says that the node is suspended, and how to resume it', async () => {
  const doctor = () => promisify(execFile)(process.execPath, [bin, 'doctor', '--node', 'sleeper'], { env });
  node.process.kill('SIGSTOP');
  const { code, stderr } = await doctor().catch((error) => error);
  expect(stderr).toContain(`Its process ${node.pid} exists, but is suspended.`);
  expect(stderr).toContain(`kill -CONT ${node.pid}`);
  expect(stderr).not.toContain('Start a node');
  expect(code).toBe(exitCodes.unreachable);
});
