/** `graph.get` with `waitFor`. `python/tests/test_belief_waits.py` has the same cases. */
import { expect, test } from 'vitest';
import { defineAgent, defineSkill } from '../../../client.ts';
import { testMesh } from '../../../testing/index.ts';

test('a wait for a value ends with the first claim, and a wait for a fact with its confirmation', () =>
  testMesh(async (mesh) => {
    const reporters = await mesh.start(...['a', 'b', 'c'].map((name) => defineAgent({ name })));
    const ended: string[] = [];
    for (const waitFor of ['value', 'fact'] as const) {
      void mesh.user.graph
        .get('db', 'state', { waitFor })
        .then(({ value, status }) => ended.push(`${value} ${status}`));
    }
    await reporters[0]!.graph.set('db', 'size', 1);
    await mesh.sleep(5_000);
    expect(ended).toEqual([]);

    await reporters[0]!.graph.set('db', 'state', 'up');
    await mesh.sleep(2_000);
    expect(ended).toEqual(['up hypothesis']);

    for (const { graph } of reporters.slice(1)) await graph.set('db', 'state', 'up');
    await mesh.sleep(2_000);
    expect(ended).toEqual(['up hypothesis', 'up fact']);
    expect(await mesh.user.graph.get('db', 'state', { waitFor: 'fact' })).toMatchObject({ value: 'up' });
  }));

test('a wait fails at its timeout, and names the status', () =>
  testMesh({ nodes: 1 }, async ({ user: { graph } }) => {
    await graph.set('db', 'state', 'up');
    const startMs = Date.now();
    await expect(graph.get('db', 'state', { waitFor: 'fact', timeoutMs: 3_000 })).rejects.toMatchObject({
      code: 'AMP-1505',
      facts: { status: 'hypothesis' },
    });
    expect(Date.now() - startMs).toBe(3_000);

    for (const options of [{ timeoutMs: 1 }, { waitFor: 'truth' }, { wait: true }]) {
      await expect(graph.get('db', 'state', options as never)).rejects.toMatchObject({ code: 'AMP-1502' });
    }
  }));

test('a hundred waits all end, also across a restart of that node', () =>
  testMesh(async (mesh) => {
    const [reader] = await mesh.startOn(1, defineAgent({ name: 'reader' }));
    const numbers = [...Array(100).keys()];
    const beliefs = Promise.all(
      numbers.map((at) => reader!.graph.get('run', `note ${at}`, { waitFor: 'value' })),
    );

    await mesh.sleep(1_000);
    await mesh.kill(1);
    for (const at of numbers) await mesh.user.graph.set('run', `note ${at}`, at);
    await mesh.restart(1);
    expect((await beliefs).map(({ value }) => value)).toEqual(numbers);
  }));

test('a waiting handler frees its slot for the call that sets the value', () =>
  testMesh({ nodes: 1 }, async (mesh) => {
    const note = defineSkill({ name: 'note', description: 'Reads or writes a note' });
    const handler = note.handle(async (text, { graph }) =>
      text === ''
        ? String((await graph.get('a', 'note', { waitFor: 'value' })).value)
        : graph.set('a', 'note', text),
    );
    await mesh.start(defineAgent({ name: 'clerk', concurrency: 1, skills: [handler] }));

    const read = mesh.user.call(note, '');
    await mesh.sleep(1_000);
    await mesh.user.call(note, 'hello');
    expect(await read).toBe('hello');
  }));
