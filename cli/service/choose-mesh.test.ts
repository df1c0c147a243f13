import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { listLocalNodes, publishLocalNode } from '../../node/local/local-nodes.ts';
import { reservePort } from '../../test/harness/reserve-port.ts';
import { chooseMesh } from './choose-mesh.ts';

/** Registers a node that does not listen, and returns its data folder. */
async function register(pid: number): Promise<string> {
  const data = mkdtempSync(join(tmpdir(), 'ampmesh-choose-'));
  onTestFinished(() => rmSync(data, { recursive: true }));
  vi.stubEnv('AMPMESH_HOME', join(data, 'home'));

  const { port, release } = await reservePort();
  onTestFinished(release);

  const tokenFile = join(data, 'token');
  const httpUrl = `http://127.0.0.1:${port}`;
  writeFileSync(tokenFile, 'secret');
  publishLocalNode({
    name: 'web01',
    pid,
    mesh: 'team',
    agentUrl: httpUrl,
    httpUrl,
    tokenFile,
    startedAtMs: 0,
  });
  return data;
}

test.runIf(process.platform === 'linux')(
  'a killed node is gone before its parent has reaped it',
  async () => {
    const parent = spawn('sh', [
      '-c',
      'sleep 60 & exec "$0" -e "console.log(String($!)); process.stdin.resume()"',
      process.execPath,
    ]);
    onTestFinished(() => void parent.kill());
    const pid = Number(await once(parent.stdout, 'data'));
    await register(pid);
    expect(listLocalNodes()).toHaveLength(1);

    process.kill(pid, 'SIGKILL');
    await vi.waitFor(() => expect(listLocalNodes()).toEqual([]), 30_000);
    expect(process.kill(pid, 0)).toBe(true);
  },
);

test('up neither fails nor stops a program that has the process id of an earlier node', async () => {
  const settings = { data: await register(process.pid), port: 0 };
  const stopNode = vi.fn();
  const unset = { link: undefined, mesh: undefined, address: undefined };

  const chosen = await chooseMesh({
    ...unset,
    settings,
    variables: {},
    maySwitch: false,
    stopNode,
    whileStopped: vi.fn(),
  });
  expect(chosen.node).toMatchObject(settings);
  expect(stopNode).not.toHaveBeenCalled();
});
