/** The table under "Memory" in docs/reference/limits.md: one node as it is published, given more and more. In the long tier. */
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { type Agent, openMemory } from '../../../client.ts';
import { buildCommand } from '../../../scripts/build-command.ts';
import { nodesAsProcesses, untilKnown } from '../../harness/nodes.ts';
import { isLong } from '../../tiers.ts';
import { measureNode, probeFlags } from './measure-node.ts';

/** The memory that the guide recommends per node. */
const plannedBytes = 512e6;

test.runIf(isLong)('a node stays within the planned memory', { timeout: 1_200_000 }, async () => {
  const mesh = nodesAsProcesses();
  onTestFinished(() => mesh.stop());
  const command = await buildCommand(join(mesh.folder, 'package'));
  const node = await mesh.start({ command, execArgv: probeFlags });
  const agents: Agent[] = [];

  async function tell(what: string): Promise<void> {
    const { residentBytes, liveBytes, diskBytes } = await measureNode(node, join(mesh.folder, node.name));
    const [resident, live, disk] = [residentBytes, liveBytes, diskBytes].map((bytes) =>
      Math.round(bytes / 1e6),
    );
    console.log(`${what}: resident ${resident} MB, in use ${live} MB, disk ${disk} MB`);
    expect.soft(residentBytes, what).toBeLessThan(plannedBytes);
  }

  async function repeat(count: number, work: (n: number) => Promise<unknown>): Promise<void> {
    for (let done = 0; done < count; done += 20) {
      await Promise.all(Array.from({ length: 20 }, (_, at) => work(done + at)));
    }
  }

  await tell('alone');
  const watcher = await mesh.attach(node, 'watcher');
  for (const count of [3, 12]) {
    while (mesh.nodes.length < count) {
      await untilKnown(watcher, [await mesh.attach(await mesh.start({ command }), 'far')]);
    }
    await tell(`in a mesh of ${count}`);
  }
  // They would only repeat the work that follows.
  await Promise.all(mesh.nodes.slice(1).map((other) => other.stop()));
  for (const count of [100, 500]) {
    await repeat(count - agents.length, async (n) =>
      agents.push(
        await mesh.attach(node, `agent-${count}-${n}`, [{ text: `Reads gauge ${n} of plant ${count}` }]),
      ),
    );
    await tell(`and ${count} agents`);
  }
  await repeat(10_000, (n) =>
    openMemory(agents[n % 100]!, 'commons').claim({
      type: 'hypothesis',
      text: `Pump ${n} loses pressure at night`,
    }),
  );
  await tell('and 10,000 claims');
  const absent = agents.slice(-10);
  for (const agent of absent) agent.close();
  await repeat(10_000, (n) => agents[n % 100]!.propose('x'.repeat(1_000), { to: absent[n % 10]!.did }));
  await tell('and 10,000 waiting messages of 1 kB');
});
