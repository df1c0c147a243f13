/** The order and delivery of bursts and streams, on fast, slow and broken lines. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  type AgentDefinition,
  createAgentKey,
  defineAgent,
  defineSkill,
  defineTopic,
  type RunningAgent,
  startAgents,
} from '../../../index.ts';
import { testMesh } from '../../../testing/index.ts';
import { nodesInProcess, until } from '../../harness/nodes.ts';

const range = (count: number) => [...Array(count).keys()];
const padded = (at: number, bytes: number) => String(at).padEnd(bytes);
const mixedBytes = (at: number) => [100_000, 10, 8_000, 30_000][at % 4]!;
const skillOf = (name: string) => defineSkill({ name, description: `Can ${name} a text` });
const list = defineSkill({ name: 'list', description: 'Lists pages', stream: true });

describe('between two real nodes', () => {
  const mesh = nodesInProcess({ blobBytesMax: 2 ** 26 });
  const agents: RunningAgent[] = [];
  let caller: RunningAgent;

  async function start(node: number, definition: AgentDefinition): Promise<RunningAgent> {
    const { agentUrl: url, agentToken: token } = mesh.nodes[node]!;
    const connect = async () => ({ nodes: [{ url, token }], key: await createAgentKey() });
    const [agent] = await startAgents([defineAgent(definition)], { connect, onWarning: () => undefined });
    agents.push(agent!);
    return agent!;
  }

  beforeAll(async () => {
    await mesh.startSome(2);
    caller = await start(0, { name: 'caller' });
  });
  afterAll(async () => {
    await Promise.all(agents.map((agent) => agent.stop(0)));
    await mesh.stop();
  });

  test.each([100, 8_000, 50_000, 150_000])(
    'a burst of equal calls of %i bytes runs in its order',
    async (bytes) => {
      const append = skillOf(`append-${bytes}`);
      const appended: number[] = [];
      const handler = append.handle((text) => String(appended.push(Number(text))), { concurrency: 1 });
      await start(1, { name: `log-${bytes}`, skills: [handler] });
      await caller.call(append, '0');

      await Promise.all(range(60).map((at) => caller.call(append, padded(at + 1, bytes))));
      expect(appended).toEqual(range(61));
    },
  );

  test('a burst of calls of mixed sizes on one key runs in its order', async () => {
    const state = { name: 'book', initial: { pages: [] as number[] } };
    const write = defineSkill({ name: 'write', description: 'Appends a page', state });
    const handler = write.handle((page, _, work) => {
      work.state.pages.push(Number(page));
      return work.state.pages.join();
    });
    await start(1, { name: 'writer', skills: [handler] });
    await caller.call(write, '0', { key: 'a' });

    const pages = range(30).map((at) => padded(at + 1, at % 3 === 2 ? 1 : 12_000));
    const replies = await Promise.all(pages.map((page) => caller.call(write, page, { key: 'a' })));
    expect(replies.at(-1)).toBe(range(31).join());
  });

  test('a stream of mixed sizes delivers each item in order, and then its error', async () => {
    const handler = list.handle(function* () {
      for (const at of range(40)) yield padded(at, mixedBytes(at));
      throw new Error('out of paper');
    });
    await start(1, { name: 'printer', skills: [handler] });

    const read: number[] = [];
    async function readAll(): Promise<void> {
      for await (const page of caller.stream(list, '')) read.push(Number(page));
    }
    await expect(readAll()).rejects.toThrow('out of paper');
    expect(read).toEqual(range(40));
  });

  test('the replies of a worker that stops after a burst all arrive', async () => {
    const render = skillOf('render');
    const released = Promise.withResolvers<void>();
    let startedCount = 0;
    const handler = render.handle(
      async (text) => {
        startedCount += 1;
        await released.promise;
        return padded(Number(text), 100_000);
      },
      { concurrency: 40 },
    );
    const worker = await start(1, { name: 'renderer', skills: [handler] });

    const replies = Promise.all(range(40).map((at) => caller.call(render, String(at))));
    await until(() => startedCount === 40);
    const stopped = worker.stop();
    released.resolve();
    expect((await replies).map(Number)).toEqual(range(40));
    await stopped;
  });

  test('a cancellation reaches each call of a burst', async () => {
    const hold = skillOf('hold');
    let openCount = 0;
    const handler = hold.handle(
      async (text, _, { signal }) => {
        if (text === 'ping' || signal.aborted) return '';
        openCount += 1;
        await new Promise((resolve) => signal.addEventListener('abort', resolve));
        openCount -= 1;
        return '';
      },
      { concurrency: 100 },
    );
    await start(1, { name: 'holder', skills: [handler] });
    await caller.call(hold, 'ping');

    const cancelled = new AbortController();
    const init = { signal: cancelled.signal, timeoutMs: 600_000 };
    const calls = Promise.allSettled(range(80).map((at) => caller.call(hold, padded(at, 12_000), init)));
    await until(() => openCount > 0);
    cancelled.abort();
    await calls;
    await caller.call(hold, 'ping');
    await expect.poll(() => openCount, { timeout: 20_000 }).toBe(0);
  });
});

test('a short call that follows a burst on a key runs after it', () =>
  testMesh(async (mesh) => {
    const state = { name: 'file', initial: { pages: [] as number[] } };
    const write = defineSkill({ name: 'write', description: 'Appends a page', state });
    const handler = write.handle((page, _, work) => {
      work.state.pages.push(Number(page));
      return work.state.pages.join();
    });
    await mesh.startOn(1, defineAgent({ name: 'writer', skills: [handler] }));
    await mesh.user.call(write, '0', { key: 'a' });

    const pages = range(21).map((at) => padded(at + 1, at < 20 ? 8_000 : 1));
    const replies = await Promise.all(pages.map((page) => mesh.user.call(write, page, { key: 'a' })));
    expect(replies.at(-1)).toBe(range(22).join());
  }));

test('messages of mixed sizes on a topic keep their order', () =>
  testMesh(async (mesh) => {
    const pages = defineTopic('pages');
    const read: number[] = [];
    await mesh.startOn(
      1,
      defineAgent({ name: 'reader', topics: [pages.handle((page) => read.push(Number(page)))] }),
    );

    await Promise.all(range(20).map((at) => mesh.user.publish(pages, padded(at, mixedBytes(at) / 2))));
    await mesh.until(() => read.length === 20);
    expect(read).toEqual(range(20));
  }));

test('a burst of replies survives a restart of the worker’s node', () =>
  testMesh(async (mesh) => {
    const render = skillOf('render');
    let runCount = 0;
    const handler = render.handle(async (text, self) => {
      runCount += 1;
      await self.sleep(2_000);
      return padded(Number(text), 100_000);
    });
    await mesh.startOn(1, defineAgent({ name: 'renderer', skills: [handler] }));

    const replies = Promise.all(range(12).map((at) => mesh.user.call(render, padded(at, 100_000))));
    await mesh.until(() => runCount === 12);
    await mesh.kill(1);
    await mesh.restart(1);
    expect((await replies).map(Number)).toEqual(range(12));
    expect(runCount).toBe(12);
  }));

test('a call and a stream outlast a stall of their machine, and nothing runs twice', () =>
  testMesh(async (mesh) => {
    const pay = skillOf('pay');
    let paidCount = 0;
    const skills = [
      pay.handle((_, self) => self.sleep(2_000).then(() => String(++paidCount))),
      list.handle(async function* (_, self) {
        for (const at of range(30)) yield await self.sleep(100).then(() => String(at));
      }),
    ];
    await mesh.deploy(defineAgent({ name: 'bank', skills }), { replicas: [1, 1] });

    const all = Promise.all([mesh.user.call(pay, ''), Array.fromAsync(mesh.user.stream(list, ''))]);
    await mesh.sleep(1_000);
    await mesh.freeze(1);
    await mesh.sleep(8_000);
    await mesh.thaw(1);
    expect(await all).toEqual(['1', range(30).map(String)]);
    expect(paidCount).toBe(1);
  }));

test.each([
  ['a distant reader that takes only three items', 200, 3, 0],
  ['a distant reader that needs 50 ms for an item', 200, 100, 50],
  ['a near reader that is quick', 2, 100, 1],
])('%s leaves at most a window of items made in vain', (_, roundTripMs, wanted, readMs) =>
  testMesh({ roundTripMs }, async (mesh) => {
    let madeCount = 0;
    const handler = list.handle(function* () {
      for (;;) yield String(++madeCount);
    });
    await mesh.startOn(1, defineAgent({ name: 'printer', skills: [handler] }));

    for await (const page of mesh.user.stream(list, '')) {
      if (Number(page) === wanted) break;
      if (readMs > 0) await mesh.sleep(readMs);
    }
    await mesh.sleep(2_000);
    expect(madeCount - wanted).toBeLessThanOrEqual(17);
  }),
);
