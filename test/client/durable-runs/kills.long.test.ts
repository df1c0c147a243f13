/** At every step of a run, `kill -9` ends the worker and its node, which is the leader. */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect, onTestFinished, test } from 'vitest';
import { QueueLink } from '../../../client/queue/index.ts';
import { createAgentKey, defineAgent, startAgents } from '../../../client.ts';
import { nodesAsProcesses } from '../../harness/nodes.ts';
import { listStores, openStore, untilRedundant } from '../../node/queues/stores.ts';
import { type Effect, findRepeats, tenSteps } from './ten-steps.ts';

test.each(await listStores())('no finished step repeats in %s', async (kind) => {
  const mesh = nodesAsProcesses();
  const store = await openStore(kind, mesh.folder);
  onTestFinished(() => store.stop().then(mesh.stop));
  for (let at = 0; at < 3; at++) await mesh.start({ flags: store.flags });
  await mesh.start({ flags: ['--never-keeper'] });

  const addressOf = (at: number) => ({ url: mesh.nodes[at]!.agentUrl, token: mesh.nodes[at]!.agentToken });
  const connect = async () => ({ nodes: [addressOf(3)], key: await createAgentKey() });
  const [caller] = await startAgents([defineAgent({ name: 'caller' })], { connect });
  onTestFinished(() => caller!.stop(0));
  await untilRedundant(caller!.agent, 3);

  const results = Promise.all(
    [...'ab'].map((run) => caller!.call(tenSteps, run, { key: 'k', timeoutMs: 900_000 })),
  );
  const effects: Effect[] = [];
  const env = { ...process.env, AMPMESH_STATE_KEY: await (await createAgentKey()).export() };

  for (let fatalStep = 0; fatalStep <= 10; fatalStep++) {
    const { leader } = (await new QueueLink(caller!.agent, undefined).call('keepers', {})).explain;
    const at = mesh.nodes.findIndex(({ did }) => did === leader);
    const worker = spawn(
      process.execPath,
      ['test/client/durable-runs/stepper-program.ts', JSON.stringify(addressOf(at))],
      {
        env: { ...env, AMPMESH_HOME: join(mesh.folder, `worker-${fatalStep}`) },
        stdio: ['pipe', 'pipe', 'inherit'],
      },
    );
    onTestFinished(() => void worker.kill('SIGKILL'));
    void Promise.allSettled([results]).then(() => worker.kill());

    for await (const line of createInterface({ input: worker.stdout })) {
      effects.push(JSON.parse(line));
      if (effects.at(-1)!.step === fatalStep) break;
      worker.stdin.write('\n');
    }
    worker.kill('SIGKILL');
    if (fatalStep < 10) await mesh.nodes[at]!.kill().then(() => mesh.restart(at));
  }

  expect([await results, findRepeats(effects), effects.length]).toEqual([['a', 'a,b'], [], 30]);
});
