/** The team records that a node of an earlier release has stored count after its upgrade. */
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { JobResult } from '../../client.ts';
import type { Quality } from '../../protocol/selection/index.ts';
import { runCommand } from '../crdt/graph/real-disks.ts';
import { bin } from '../harness/command.ts';
import { nodesAsProcesses } from '../harness/nodes.ts';
import { importClient, unpackRelease } from './unpack-release.ts';

test.for(['0.4.0', '0.5.0'] as const)(
  'the jobs and ratings that release %s has stored still count',
  async (release) => {
    const mesh = nodesAsProcesses();
    onTestFinished(mesh.stop);
    await mesh.start({ command: unpackRelease(release, join(mesh.folder, 'old')) });
    const { ask, rateAnswer, serveModel } = await importClient(release);
    const query = 'What is the capital of France?';
    const can = 'Knows capitals';
    const asker = await mesh.attach(0, 'asker');
    const agents: string[] = [];
    let job: JobResult | undefined;
    for (const text of ['Lyon', 'Paris']) {
      const agent = await mesh.attach(0, text.toLowerCase(), [{ text: can }]);
      const call = async () => ({ text, tokenCount: 1 });
      const stop = serveModel(agent, { can, models: [{ name: text, call }] });
      for (let count = 0; count < 3; count++) {
        job = await ask(asker, { query, only: [agent.did] });
        await rateAnswer(asker, job, Number(text === 'Paris'));
      }
      stop();
      agents.push(agent.did);
    }
    await mesh.nodes[0]!.stop();
    await mesh.restart(0, { command: bin });
    const { items } = await (await mesh.attach(0, 'later')).query('experience', query, { agents });
    const [wrong, right] = (items as { quality: Quality }[]).map(({ quality }) => quality);
    expect([wrong!.evidence, right!.evidence].map(Math.round)).toEqual([3, 3]);
    expect([wrong!.mean < 0.4, right!.mean > 0.6]).toEqual([true, true]);

    const { out } = await runCommand(mesh.folder, mesh.nodes[0]!, 'why', job!.deliverable!.id);
    expect(out).toContain(query);
  },
);
