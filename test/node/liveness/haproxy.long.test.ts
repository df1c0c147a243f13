/** Calls and HAProxy spread the same load over the same four worker processes, of which one is sick. Neither repeats begun work. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { createAgentKey, defineAgent, startAgents } from '../../../client.ts';
import { makeFolder } from '../../apps/sources/local-share.ts';
import { nodesInProcess } from '../../harness/nodes.ts';
import { reservePort } from '../../harness/reserve-port.ts';
import { pause } from './scene.ts';
import { applyLoad, sicknesses, skillFor } from './sick-scene.ts';

const kinds = Object.keys(sicknesses);
const mesh = nodesInProcess();
afterAll(mesh.stop);

function start(program: string, words: readonly string[]) {
  const child = spawn(program, words, { stdio: ['ignore', 'pipe', 'ignore'] });
  onTestFinished(() => void child.kill('SIGKILL'));
  return child;
}

/** As in the mesh, two errors in a row take a server out for 30 s. */
const configure = (front: number, ports: readonly number[]) => `defaults
  mode http
  balance leastconn
  retries 3
  option redispatch
  timeout connect 5s
  timeout client 70s
  timeout server 60s
  default-server check observe layer7 error-limit 2 on-error mark-down inter 30s rise 1
frontend front
  bind 127.0.0.1:${front}
  use_backend %[path,field(2,/)]
${kinds.map((kind) => `backend ${kind}\n${ports.map((port) => `  server s${port} 127.0.0.1:${port}\n`).join('')}`).join('')}`;

test('calls fail no more often than requests through HAProxy', { timeout: 900_000 }, async () => {
  const { agentUrl: url, agentToken: token } = await mesh.start();
  const [front, ...ports] = await Array.fromAsync({ length: 5 }, async () => (await reservePort()).port);
  const program = join(import.meta.dirname, 'balanced-worker.ts');
  for (const [at, port] of ports.entries()) {
    await once(start(process.execPath, [program, `worker${at}`, String(port), url, token]).stdout, 'data');
  }
  start('haproxy', ['-f', join(makeFolder({ 'haproxy.cfg': configure(front!, ports) }), 'haproxy.cfg')]);

  const connect = async () => ({ nodes: [{ url, token }], key: await createAgentKey() });
  const user = (await startAgents([defineAgent({ name: 'user' })], { connect }))[0]!;
  onTestFinished(async () => void (await user.stop(0)));
  await pause(3_000);

  async function compare(kind: string): Promise<void> {
    const [ours, theirs] = await Promise.all([
      applyLoad(240, (input) => user.call(skillFor(kind), input)),
      applyLoad(240, async () =>
        expect(await (await fetch(`http://127.0.0.1:${front}/${kind}`)).text()).toBe('weighed'),
      ),
    ]);
    console.log(`${kind}: calls ${JSON.stringify(ours)}, HAProxy ${JSON.stringify(theirs)}`);
    expect.soft(theirs.failedCount, kind).toBeLessThan(60);
    expect.soft(ours.failedCount, kind).toBeLessThanOrEqual(theirs.failedCount);
  }
  await Promise.all(kinds.map(compare));
});
