/** The state of keys on real nodes, in Raft and in NATS: who can reach it, and that it outlives its machine. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { QueueLink } from '../../../client/queue/index.ts';
import {
  connectAgent,
  createAgentKey,
  defineAgent,
  defineSkill,
  type RunningAgent,
  startAgents,
} from '../../../client.ts';
import { nodesAsProcesses } from '../../harness/nodes.ts';
import { runCommand } from '../../node/permissions/scene.ts';
import { listStores, openStore, type TestStore, untilRedundant } from '../../node/queues/stores.ts';

const state = { name: 'diary', initial: { text: '' } };
const write = defineSkill({
  name: 'write',
  description: 'Appends to a diary, and returns its length',
  state,
});
const writer = write.handle((text, _self, work) => {
  work.state.text += text;
  return String(work.state.text.length);
});
const block = defineSkill({ name: 'block', description: 'Blocks, and returns its attempt', state });
const blocker = block.handle((_text, _self, work) => {
  // Longer than the lease. The nodes are other processes, and keep running.
  if (work.fencing === 1) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 8_000);
  return String(work.fencing);
});
const queueName = '@state.diary';
const stateKey = await createAgentKey();

describe.each(await listStores())('in %s', (kind) => {
  const mesh = nodesAsProcesses();
  const agents: RunningAgent[] = [];
  let store: TestStore;
  let caller: RunningAgent;

  async function start(node: number, name: string, own = stateKey): Promise<RunningAgent> {
    const { agentUrl: url, agentToken: token } = mesh.nodes[node]!;
    const connect = async () => ({ nodes: [{ url, token }], key: await createAgentKey() });
    const definition = defineAgent({ name, skills: name === 'caller' ? [] : [writer, blocker] });
    agents.push(...(await startAgents([definition], { connect, stateKey: own, onWarning: () => undefined })));
    return agents.at(-1)!;
  }

  beforeAll(async () => {
    store = await openStore(kind, mesh.folder);
    for (let at = 0; at < 3; at++) await mesh.start({ flags: store.flags });
    caller = await start(2, 'caller');
    await untilRedundant(caller.agent, 3);
  });
  afterAll(async () => {
    await Promise.all(agents.map((agent) => agent.stop(0)));
    await mesh.stop();
    await store.stop();
  });

  test('short and long states follow their keys when the replica and its node are killed', async () => {
    const first = await start(0, 'first');
    const texts = { short: 'secret', long: 'x'.repeat(300_000) };
    const writeAll = () =>
      Promise.all(Object.entries(texts).map(([key, text]) => caller.call(write, text, { key })));
    expect(await writeAll()).toEqual(['6', '300000']);
    first.agent.close();
    await mesh.nodes[0]!.kill();
    await start(1, 'second');
    expect(await writeAll()).toEqual(['12', '600000']);
  });

  test('a handler that blocks its event loop runs once', async () => {
    expect(await caller.call(block, '', { key: 'short' })).toBe('1');
  });

  test('another agent sees neither states nor calls', async () => {
    const [{ id }] = (await Array.fromAsync(caller.agent.queue(queueName).list('done'))) as unknown as [
      { id: string },
    ];
    const other = await mesh.attach(1, 'other');
    const queue = other.queue(queueName);
    expect(await Array.fromAsync(queue.list('done'))).toEqual([]);
    await expect(queue.show(id)).rejects.toMatchObject({ code: 'AMP-2002' });
    await expect(queue.result(id)).rejects.toMatchObject({ code: 'AMP-2002' });
    const refused = [
      () => new QueueLink(other, queueName).call('claim', {}),
      () => queue.configure({ isPaused: true }),
      () => queue.delete(),
    ];
    for (const request of refused) await expect(request()).rejects.toMatchObject({ code: 'AMP-1212' });
    const created = await runCommand(
      mesh.nodes[1]!,
      'token',
      'create',
      '--name',
      'guest',
      '--may',
      'ask',
      '--until',
      '1h',
      '--json',
    );
    const guest = await connectAgent({
      nodes: [{ url: mesh.nodes[1]!.agentUrl, token: JSON.parse(created.text).token }],
    });
    await expect(guest.queue(queueName).add('', { key: 'short' }).finally(guest.close)).rejects.toMatchObject(
      { code: 'AMP-1212' },
    );
  });

  test('an operator deletes all states, and another state key can then have the name', async () => {
    await agents.at(-1)!.stop();
    expect(await runCommand(mesh.nodes[1]!, 'queue', 'delete', queueName)).toMatchObject({ code: 0 });
    await start(1, 'third', await createAgentKey());
    const lengths = ['short', 'long'].map((key) => caller.call(write, '', { key }));
    expect(new Set(await Promise.all(lengths))).toEqual(new Set(['0']));
  });
});
