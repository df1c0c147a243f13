/** A new environment takes none of production's work, and causes none. */
import {
  type AgentDefinition,
  createAgentKey,
  defineAgent,
  type StartAgentsInit,
  startAgents,
} from 'ampmesh';
import { type TestMesh, testMesh } from 'ampmesh/testing';
import { expect, test } from 'vitest';
import { listStranded } from '../../../cli/deploy/stranded-tasks.ts';
import { EnvironmentGraphs } from '../../../node/runtime/graph/environment-graphs.ts';
import { anyGraphFeature, qualifyQueue } from '../../../protocol/identity/environment.ts';
import type { QueueStats } from '../../../protocol/queue/task-record.ts';
import { localAgent, openLoneCore } from '../../harness/lone-core.ts';
import queueNames from './queue-names.json' with { type: 'json' };

async function start(mesh: TestMesh, init: StartAgentsInit, definition: AgentDefinition) {
  const connect = async () => ({ key: await createAgentKey(), nodes: [mesh.addresses[0]!] });
  const [self] = await startAgents([defineAgent(definition)], { connect, ...init });
  await mesh.sleep(2_000);
  return self!;
}

test.for([
  [{}, []],
  [{ graph: 'common' }, ['A test']],
] as const)('after a claim in staging with %j, production handles %j', ([init, expected]) =>
  testMesh({ nodes: 1 }, async (mesh) => {
    const handled: string[] = [];
    await start(mesh, {}, { name: 'desk', onClaim: ({ text }) => void handled.push(text) });
    await (await start(mesh, { environment: 'staging', ...init }, { name: 'first' })).stop();

    // It names no graph, so it gets the one that its environment has had.
    const tester = await start(mesh, { environment: 'staging' }, { name: 'tester' });
    await tester.graph.claim('A test');
    await mesh.sleep(3_000);
    expect(handled).toEqual(expected);
  }),
);

test.for([
  ['staging', ['ann~staging'], false],
  ['staging', ['asker~staging', 'ann~test', 'ann'], true],
  ['dev-3fa1', ['ann~dev-3fa1'], true],
] as const)('at a node of 0.12.0, %s after %j gets its own graph: %s', ([environment, earlier, isOwn]) => {
  const graphs = new EnvironmentGraphs(openLoneCore().core);
  const agent = localAgent(1, `ben~${environment}`);
  graphs.admit(
    agent.name,
    [anyGraphFeature],
    earlier.map((name) => ({ name })),
  );
  graphs.connect(agent, agent.link!, [anyGraphFeature]);

  expect(agent.link!.ownGraph !== undefined).toBe(isOwn);
});

test.for([
  ['invoices', ['staging']],
  ['invoices~default', ['production']],
] as const)('in staging, the queue %s has the tasks of %j', ([queue, expected]) =>
  testMesh({ nodes: 1 }, async (mesh) => {
    const done: unknown[] = [];
    const worker = await start(mesh, { environment: 'staging' }, { name: 'worker' });
    await mesh.user.agent.queue('invoices').add('production');
    await worker.agent.queue('invoices').add('staging');

    const serving = worker.agent.queue(queue).serve(({ value }) => done.push(value));
    await mesh.sleep(5_000);
    await serving.stop();
    expect(done).toEqual(expected);
  }),
);

test.for(queueNames)('the queue %j in the environment %j is %j', ([name, environment, expected]) => {
  expect(qualifyQueue(name!, environment!)).toBe(expected);
});

test.for([
  [{ waiting: 3 }, 1],
  [{ schedules: [{}] }, 1],
  [{ waiting: 3, workers: 1 }, 0],
  [{}, 0],
] as const)('beside a worker in staging, a queue with %j is named %i times', ([stats, count]) => {
  const idle = { waiting: 0, workers: 0, schedules: [] };
  const all = [
    { ...idle, queue: 'invoices', ...stats },
    { ...idle, queue: 'invoices--staging', workers: 1 },
  ];
  expect(listStranded(all as unknown as QueueStats[])).toHaveLength(count);
});
