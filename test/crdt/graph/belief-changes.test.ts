/** When `onBelief` runs, and when a repeated report writes, as `docs/reference/graph.md` describes it. */
import { expect, test } from 'vitest';
import { defineAgent, type Self } from '../../../client.ts';
import { type TestMesh, testMesh } from '../../../testing/index.ts';

/** Returns a list that gets each change. The handler then runs `react`. */
async function watch(mesh: TestMesh, react?: (self: Self) => unknown): Promise<string[]> {
  const heard: string[] = [];
  await mesh.start(
    defineAgent({
      name: 'watcher',
      onBelief: {
        async state({ subject, belief }, self) {
          heard.push(belief ? `${subject} ${belief.value} ${belief.status}` : `${subject} ended`);
          await react?.(self);
        },
      },
    }),
  );
  return heard;
}

const startReporters = (mesh: TestMesh, names: string) =>
  mesh.start(...[...names].map((name) => defineAgent({ name })));

test('a fact that ends and returns with the same value is heard again', () =>
  testMesh({ nodes: 1 }, async (mesh) => {
    const reporters = await startReporters(mesh, 'abc');
    const report = () => Promise.all(reporters.map(({ graph }) => graph.set('db', 'state', 'up')));
    const ids = await report();
    // The handler is busy during the single writes, and so sees only their result.
    const heard = await watch(mesh, (self) => self.sleep(10_000));

    await mesh.until(() => heard.length === 1);
    await Promise.all(reporters.map(({ graph }, at) => graph.retract(ids[at]!)));
    await mesh.until(() => heard.length === 2);
    await report();

    await mesh.sleep(30_000);
    expect(heard).toEqual(['db up fact', 'db ended', 'db up fact']);
  }));

test('a new claim of the same value is heard only until that value is a fact', () =>
  testMesh({ nodes: 1 }, async (mesh) => {
    const heard = await watch(mesh);
    for (const { graph } of await startReporters(mesh, 'abcd')) {
      await graph.set('db', 'state', 'up');
      await mesh.sleep(3_000);
    }
    expect(heard).toEqual(['db up hypothesis', 'db up hypothesis', 'db up fact']);
  }));

test('a busy handler delays only its own subject, and hears no other predicate', () =>
  testMesh({ nodes: 1 }, async (mesh) => {
    const heard = await watch(mesh, (self) => self.sleep(20_000));
    for (const report of ['db state up', 'db state slow', 'db state down', 'web state up', 'dns owner ada']) {
      const [subject, predicate, value] = report.split(' ');
      await mesh.user.graph.set(subject!, predicate!, value!);
      await mesh.sleep(2_000);
    }

    await mesh.sleep(40_000);
    expect(heard).toEqual(['db up hypothesis', 'web up hypothesis', 'db down hypothesis']);
  }));

test('a repeated report writes only if a rival has appeared, or if either report expires', () =>
  testMesh({ nodes: 1 }, async (mesh) => {
    const [rival] = await startReporters(mesh, 'a');
    let lastId = await mesh.user.graph.set('db', 'state', 'up');

    async function isWritten(options = {}): Promise<boolean> {
      const earlierId = lastId;
      await mesh.sleep(1_000);
      lastId = await mesh.user.graph.set('db', 'state', 'up', options);
      return lastId !== earlierId;
    }
    expect(await isWritten()).toBe(false);

    await rival!.graph.claim('It is down', { subject: 'db', predicate: 'state', value: 'down' });
    expect([await isWritten(), await isWritten()]).toEqual([true, false]);

    const expiry = { expiresInMs: 60_000 };
    expect([await isWritten(expiry), await isWritten(expiry), await isWritten()]).toEqual([true, true, true]);
  }));
