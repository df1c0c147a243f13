/** An environment with its own graph beside production, in virtual time. */
import { expect, test } from 'vitest';
import {
  type AgentDefinition,
  createAgentKey,
  defineAgent,
  openMemory,
  type StartAgentsInit,
  startAgents,
} from '../../../client.ts';
import { type TestMesh, testMesh } from '../../../testing/index.ts';

const production = {};
const staging = { environment: 'staging', graph: 'own' } as const;

async function start(mesh: TestMesh, node: number, init: StartAgentsInit, definition: AgentDefinition) {
  const connect = async () => ({ key: await createAgentKey(), nodes: [mesh.addresses[node]!] });
  const [agent] = await startAgents([defineAgent(definition)], {
    connect,
    onWarning: () => undefined,
    ...init,
  });
  await mesh.sleep(2_000);
  return agent!;
}

/** Two checkers and a desk. The checkers take the stance that a claim gives their `tag`, as in `live:support`. */
async function startShop(mesh: TestMesh, init: StartAgentsInit, tag: string) {
  const handled: string[] = [];
  function onClaim({ text }: { readonly text: string }) {
    handled.push(`claim ${text}`);
    return text.match(`${tag}:(\\w+)`)?.[1] as 'support' | 'dispute' | undefined;
  }
  await start(mesh, 1, init, { name: 'ada', onClaim });
  await start(mesh, 2, init, { name: 'bo', onClaim });
  const desk = await start(mesh, 0, init, {
    name: 'desk',
    onFact: ({ text }) => void handled.push(`fact ${text}`),
    onTrace: { 'hosts/': ({ location }) => void handled.push(`trace ${location}`) },
  });
  return { desk, handled };
}

/** Returns all that production has seen and done, and what the copy's handlers have. */
function playBeside(copyInit: StartAgentsInit | undefined) {
  return testMesh({ nodes: 3, seed: 1 }, async (mesh) => {
    const live = await startShop(mesh, production, 'live');
    const copy = copyInit && (await startShop(mesh, copyInit, 'copy'));
    const price = { subject: 'tea', predicate: 'costs' };

    await live.desk.graph.claim('Doubtful. copy:support');
    await live.desk.graph.claim('True. live:support copy:dispute');
    await live.desk.graph.claim('Tea costs 40. live:support', { ...price, value: 40 });
    await live.desk.traces.deposit('hosts/db2', { amount: 5 });
    await openMemory(live.desk.agent, 'commons').counter('orders').add(1);
    await mesh.sleep(3_000);

    await copy?.desk.graph.claim('Refund 9999. live:support copy:support');
    await copy?.desk.graph.claim('Tea costs 1. copy:support', { ...price, value: 1 });
    await copy?.desk.traces.deposit('hosts/db1', { amount: 5 });
    await copy?.desk.traces.deposit('hosts/db2', { amount: -5 });
    if (copy) await openMemory(copy.desk.agent, 'commons').counter('orders').add(100);
    await mesh.sleep(5_000);

    const seen = {
      handled: live.handled.toSorted(),
      claims: (await live.desk.graph.query()).map(({ text, status }) => `${status} ${text}`).sort(),
      traces: (await live.desk.traces.sense('hosts/db2')).length,
      orders: await openMemory(live.desk.agent, 'commons').counter('orders').value(),
    };
    return { seen, byCopy: copy?.handled };
  });
}

test('nothing that a draft with its own graph writes changes what production sees or does', async () => {
  const alone = await playBeside(undefined);
  const { seen, byCopy } = await playBeside(staging);

  expect(seen).toEqual(alone.seen);
  expect(byCopy).toEqual(
    expect.arrayContaining(['fact Refund 9999. live:support copy:support', 'trace hosts/db1']),
  );
  expect(byCopy!.join()).not.toMatch(/Doubtful|costs 40/);
});

test('an environment can ask for the common graph', async () => {
  const { seen } = await playBeside({ environment: 'dev-12ab', graph: 'common' });
  expect(seen.handled).toContain('fact Refund 9999. live:support copy:support');
});

test('a join that disagrees with the running agents of its environment is refused, at every node', () =>
  testMesh({ nodes: 2 }, async (mesh) => {
    const refused = { code: 'AMP-1229' };
    const first = await start(mesh, 0, staging, { name: 'first' });
    for (const node of [0, 1]) {
      await expect(
        start(mesh, node, { ...staging, graph: 'common' }, { name: 'second' }),
      ).rejects.toMatchObject(refused);
    }
    await start(mesh, 1, { environment: 'other' }, { name: 'second' });

    await first.stop();
    await mesh.sleep(1_000);
    await start(mesh, 1, { ...staging, graph: 'common' }, { name: 'second' });
    await expect(start(mesh, 0, staging, { name: 'first' })).rejects.toMatchObject(refused);
    await expect(start(mesh, 0, { graph: 'own' }, { name: 'third' })).rejects.toMatchObject({
      code: 'AMP-1502',
    });
  }));

test('an own graph reaches a node that was down, outlasts a restart, and is apart from that of another environment', () =>
  testMesh({ nodes: 3 }, async (mesh) => {
    await mesh.crash(2);
    const writer = await start(mesh, 1, staging, { name: 'writer' });
    await writer.graph.claim('Only in staging');
    await mesh.sleep(3_000);
    await writer.stop();

    await mesh.crash(0);
    await mesh.crash(1);
    await mesh.restart(0);
    await mesh.restart(2);
    await mesh.sleep(30_000);
    await mesh.crash(0);

    const read = async (init: StartAgentsInit) =>
      (await (await start(mesh, 2, init, { name: 'reader' })).graph.query()).length;
    expect([
      await read(staging),
      await read({ ...staging, environment: 'other' }),
      await read(production),
    ]).toEqual([1, 0, 0]);
  }));

test('a draft erases its own claim, and cannot reach one of production', () =>
  testMesh({ nodes: 2 }, async (mesh) => {
    const live = await start(mesh, 0, production, { name: 'desk' });
    const copy = await start(mesh, 1, staging, { name: 'desk' });
    const kept = await live.graph.claim('Live');
    const erased = await copy.graph.claim('Test');
    await mesh.sleep(3_000);

    const memory = openMemory(copy.agent, 'commons');
    expect(await memory.erase(erased)).toMatchObject({ outcome: 'erased' });
    await expect(memory.attest(kept, 'dispute')).rejects.toMatchObject({ code: 'AMP-1706' });
    expect([(await copy.graph.query()).length, (await live.graph.query()).length]).toEqual([0, 1]);
  }));
