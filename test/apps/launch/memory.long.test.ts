/** Compares the memory of a service with five added and with five deployed agent files. It needs Linux. */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { startModelServer } from '../../harness/model-server.ts';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';
import { launchers } from './launchers.ts';

/** V8 returns the memory of a start only after a while. */
const idleMs = 30_000;

/** The proportional set size of a process and of each of its descendants, in MB. */
function listSizes(pid: number): number[] {
  const kilobytes = Number(/^Pss:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/smaps_rollup`, 'utf8'))![1]);
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').split(' ').filter(Boolean);
  return [Math.round((kilobytes * 1_024) / 1e6), ...children.map(Number).flatMap(listSizes)];
}

test('deployed agents take at most 1.4 times the memory of added ones', async () => {
  const llm = await startModelServer();
  onTestFinished(llm.stop);

  async function start(name: 'add' | 'deploy'): Promise<number> {
    const machine = new ServiceMachine(mkdtempSync(join(tmpdir(), 'ampmesh-memory-')));
    machine.env.API_KEY = 'not-in-use';
    onTestFinished(async () => {
      await machine.try('down');
      rmSync(machine.home, { recursive: true, force: true });
    });

    const model = `model: { url: "${llm.url}", name: plausible }`;
    for (const file of readdirSync('examples/incident').filter((file) => file.endsWith('.yaml'))) {
      machine.write(
        `incident/${file}`,
        readFileSync(`examples/incident/${file}`, 'utf8').replace('model: auto', model),
      );
    }

    await machine.run('up', ...(await ownPortFlags()));
    if (name === 'deploy') await machine.run('deploy', 'allow');
    await launchers[name].start(machine, 'incident');
    const { said } = await machine.try('ask', 'Why does checkout keep failing with a timeout?');
    expect(said).toContain('Kestrel');
    return (await machine.status()).service!.pid;
  }

  const pids = [await start('add'), await start('deploy')];
  await sleep(idleMs);
  const sizes = pids.map(listSizes);
  const [added, deployed] = sizes.map((all) => all.reduce((sum, size) => sum + size));
  console.log(`Added: ${added} MB (${sizes[0]}). Deployed: ${deployed} MB (${sizes[1]}).`);
  expect(deployed! / added!).toBeLessThanOrEqual(1.4);
});
