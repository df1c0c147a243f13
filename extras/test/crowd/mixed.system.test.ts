/** A crowd in which nodes and clients of 0.6.0 and of this tree meet in every combination. */
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import type { RunningAgent } from '../../../client.ts';
import { nodesAsProcesses } from '../../../test/harness/nodes.ts';
import { unpackRelease } from '../../../test/package/unpack-release.ts';
import { createCrowd, stepNames, survey } from '../../bench/crowd/steps.ts';
import { listReleases } from '../../bench/lookup-mesh.ts';

const mesh = nodesAsProcesses();
afterAll(() => mesh.stop());

test('all offer, bid, vote and follow traces, and an older requester holds a vote too', async () => {
  const folder = join(mesh.folder, 'old');
  await mesh.start();
  await mesh.start({ command: unpackRelease('0.6.0', folder) });
  const releases = await listReleases(folder);
  const running: RunningAgent[] = [];
  onTestFinished(async () => void (await Promise.all(running.map((one) => one.stop(0)))));

  const count = 40;
  const { agents, steps } = createCrowd(count);
  for (const [at, definition] of agents.entries()) await start(definition, at % 2, (at >> 1) % 2);

  async function start(definition: (typeof agents)[number], node: number, release: number) {
    const { client } = releases[release]!;
    const { agentUrl: url, agentToken: token } = mesh.nodes[node]!;
    const connect = async () => ({ nodes: [{ url, token }], key: await client.createAgentKey() });
    const [started] = await client.startAgents([client.defineAgent({ ...definition })], {
      connect,
    });
    running.push(started!);
    return started!;
  }

  const user = await start({ name: 'user' }, 0, 0);
  const countKnown = async () =>
    (await user.agent.listAgents()).filter((one) => one.capabilities.length > 0).length;
  await expect.poll(countKnown).toBe(count);
  for (const step of stepNames) await steps[step](user);

  const trace = { traceparent: `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01`, tracestate: 'a=1' };
  for (const caller of [user, running[5]!])
    for (const to of ['drone0', 'drone1', 'drone2', 'drone3'])
      expect(await caller.call(survey, 'now', { ...trace, to })).toBe('no weeds');

  const older = await start({ name: 'older' }, 1, 1);
  await steps.vote(older);
});
