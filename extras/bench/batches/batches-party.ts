/** The workers and callers of `bench batches`. A caller runs one batch for each line of its input. */
import { writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import {
  createAgentKey,
  defineAgent,
  defineSkill,
  type NodeAddress,
  openRuns,
  startAgents,
} from '../../../client.ts';

export type BatchesPartyInit =
  | { readonly role: 'worker'; readonly node: NodeAddress }
  | { readonly role: 'caller'; readonly node: NodeAddress; readonly way: string }
  | {
      readonly role: 'temporal-worker' | 'temporal-caller';
      readonly address: string;
      readonly installed: string;
      readonly way?: string;
    };

type Run = (count: number, concurrency: number) => Promise<unknown>;

const workflowSource = `import { proxyActivities, proxyLocalActivities } from '@temporalio/workflow';
export async function batch(count, concurrency, isLocal) {
  const { empty } = (isLocal ? proxyLocalActivities : proxyActivities)({ startToCloseTimeout: '10m' });
  let next = 0;
  const work = async () => { while (next < count) await empty('in-' + next++); };
  await Promise.all(Array.from({ length: concurrency }, work));
}`;

const init: BatchesPartyInit = JSON.parse(process.argv[2]!);
const listInputs = (count: number) => Array.from({ length: count }, (_, at) => `in-${at}`);

async function startInMesh({
  node,
  role,
  way,
}: {
  node: NodeAddress;
  role: string;
  way?: string;
}): Promise<Run> {
  const kinds = { safe: { readOnly: true }, unsafe: {}, state: { state: { name: 'texts' } } };
  const skills = Object.entries(kinds).map(([name, kind]) =>
    defineSkill({ name, description: name, ...kind }).handle(() => ''),
  );
  const definition = defineAgent({ name: way ?? role, skills: role === 'worker' ? skills : [] });
  const [self] = await startAgents([definition], {
    nodes: [node],
    stateKey: await createAgentKey(),
    onError: console.error,
  });
  const queue = self!.agent.queue('plain');
  const runs = openRuns(self!.agent);
  if (role === 'worker') queue.serve(() => '', { concurrency: 16 });

  return async (count, concurrency) => {
    if (way === 'queue') {
      return Promise.all((await queue.addAll(listInputs(count))).map((id) => queue.result(id)));
    }

    const { id, state, note } = await runs.follow(
      await runs.startBatch(way!, listInputs(count), { concurrency }),
    );
    if (state !== 'done') throw new Error(note);
    return Array.fromAsync(runs.results(id));
  };
}

async function startInTemporal({
  role,
  address,
  installed,
  way,
}: Extract<BatchesPartyInit, { address: string }>): Promise<Run | undefined> {
  const load = createRequire(join(installed, 'package.json'));
  const taskQueue = 'batches';
  if (role === 'temporal-caller') {
    const { Client, Connection } = load('@temporalio/client');
    const { workflow } = new Client({
      connection: await Connection.connect({ address, connectTimeout: '60s' }),
    });
    return (...sizes) =>
      workflow.execute('batch', {
        taskQueue,
        workflowId: crypto.randomUUID(),
        args: [...sizes, way === 'local'],
      });
  }

  const { NativeConnection, Worker } = load('@temporalio/worker');
  const workflowsPath = join(installed, 'workflows.mjs');
  writeFileSync(workflowsPath, workflowSource);
  const connection = await NativeConnection.connect({ address });
  void (
    await Worker.create({ connection, taskQueue, workflowsPath, activities: { empty: async () => '' } })
  ).run();
  return undefined;
}

const run = await ('node' in init ? startInMesh(init) : startInTemporal(init));
console.log('{}');

for await (const line of createInterface({ input: process.stdin })) {
  const startedMs = performance.now();
  await run!(...(JSON.parse(line) as [number, number]));
  console.log(JSON.stringify({ timesMs: [performance.now() - startedMs] }));
}
