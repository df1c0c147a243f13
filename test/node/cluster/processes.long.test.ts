/** What only whole processes show: their command line, log and memory. On loopback, in the long tier. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { RunningNode } from '../../../node/start-node.ts';
import { writeJoinLink } from '../../../server/join-link.ts';
import { type NodesInProcess, nodesInProcess, until } from '../../harness/nodes.ts';
import { isLong } from '../../tiers.ts';

const isOn = isLong && process.platform === 'linux';
const swarmKey = 'ab'.repeat(32);

describe.runIf(isOn)('a process', { timeout: 180_000 }, () => {
  let mesh: NodesInProcess;
  let first: RunningNode;
  beforeAll(async () => {
    mesh = nodesInProcess({ swarmKey });
    first = await mesh.start();
  }, 180_000);
  afterAll(() => mesh.stop());

  function ampmesh(...words: readonly string[]) {
    const child = spawn(process.execPath, ['cli/ampmesh.js', ...words], {
      env: { ...process.env, AMPMESH_HOME: mesh.folder },
    });
    onTestFinished(() => void child.kill('SIGKILL'));
    return child;
  }

  /** With `link` it joins, by the first node's link with these changes. */
  async function startNode(name: string, link?: object) {
    const facts = { mesh: mesh.mesh, bootstrap: first.transport.addresses(), swarmKey, ...link };
    const place = ['--data', join(mesh.folder, name), '--port', '0', '--listen', '/ip4/127.0.0.1/tcp/0'];
    const child = ampmesh('node', ...place, ...(link === undefined ? [] : ['--join', writeJoinLink(facts)]));
    let log = '';
    child.stderr.on('data', (text) => {
      log += text;
    });
    await until(() => log.includes('"ready"'));
    return { child, log: () => log };
  }

  test('that joined is in its mesh after a start without the link', async () => {
    const expectPeers = (count: number) =>
      expect.poll(() => first.transport.peers().length, { timeout: 20_000 }).toBe(count);
    const { child } = await startNode('again', {});
    await expectPeers(1);
    child.kill();
    await once(child, 'exit');
    await expectPeers(0);
    await startNode('again');
    await expectPeers(1);
  });

  test('does not leave the link on its command line', async () => {
    const { child } = await startNode('secret', {});
    expect(readFileSync(`/proc/${child.pid}/cmdline`, 'utf8')).not.toContain('ampmesh:join');
  });

  test('says within 10 s that its swarm key is wrong', async () => {
    const { log } = await startNode('key', { swarmKey: 'cd'.repeat(32) });
    await expect.poll(log, { timeout: 10_000 }).toContain('swarm key');
  });

  test('says within 10 s that no node is listening where it is to join', async () => {
    const gone = await mesh.start();
    const bootstrap = gone.transport.addresses();
    await gone.stop();
    const { log } = await startNode('nobody', { bootstrap });
    await expect.poll(log, { timeout: 10_000 }).toContain('no node is listening');
  });

  test('of "events -f" takes in no more once its pipe is full', async () => {
    const { pid, stdout } = ampmesh(
      'events',
      '-f',
      '--json',
      '--node',
      first.agentUrl,
      `--token=${first.token}`,
    );
    const note = () => first.peer.events.note({ kind: 'socket-error', reason: 'x'.repeat(40_000) });
    const readBytes = () => Number(/rchar: (\d+)/.exec(readFileSync(`/proc/${pid}/io`, 'utf8'))![1]);
    note();
    await once(stdout, 'readable');
    const before = readBytes();
    // 40 MB, at a pace that the command could follow.
    for (let count = 0; count < 1_000; count++) await sleep(10).then(note);
    expect(readBytes() - before).toBeLessThan(10e6);
  });
});
