/** One call passes between the clients and nodes of release 0.7.0 and this one. */
import { join, resolve } from 'node:path';
import { afterAll, expect, test, vi } from 'vitest';
import * as current from '../../client.ts';
import { nodesAsProcesses, until } from '../harness/nodes.ts';
import { unpackRelease } from '../package/unpack-release.ts';
import { runCommand } from '../permissions/scene.ts';

const mesh = nodesAsProcesses();
const agents: current.RunningAgent[] = [];
afterAll(() => Promise.all(agents.map((one) => one.stop(0))).then(mesh.stop));

test('a journal of either release resumes on the other, and no step repeats', async () => {
  const command = unpackRelease('0.7.0', join(mesh.folder, 'release'));
  const earlier: typeof current = await import(join(command, '../../client/index.ts'));
  const { agentUrl: url, agentToken: token } = await mesh.start({ command });
  const onWarning = vi.fn();
  const init = {
    stateKey: await current.createAgentKey(),
    connect: async () => ({ nodes: [{ url, token }], key: await current.createAgentKey() }),
    onWarning,
  };
  const contract = { name: 'order', description: 'Handles an order', state: { name: 'order' } };
  const book = current.defineSkill({ name: 'book', description: 'Books a room' });
  const acts: string[] = [];

  async function handle(text: string, self: current.Self): Promise<string> {
    if (text === 'plain') return self.tool(book).execute({ text });

    for (const round of 'abc') {
      await Promise.all([
        self.step('charge', () => acts.push(round), { input: { sum: 5n, round } }),
        self.sleep(1_000),
      ]);
      await self.sleep(5);
      await self.call(book, round);
      await self.approval(`After ${round}?`);
    }
    return 'done';
  }

  async function replaceShop({ defineAgent, defineSkill, startAgents }: typeof current, own = {}) {
    if (agents.length > 1) await agents.pop()!.stop();
    const skills = [defineSkill(contract).handle(handle, own)];
    agents.push(...(await startAgents([defineAgent({ name: 'shop', skills })], init)));
  }

  const hotel = current.defineAgent({
    name: 'hotel',
    skills: [book.handle((text) => String(acts.push(`book ${text}`)))],
  });
  agents.push(...(await current.startAgents([hotel], init)));
  const asked = new Set<string>();
  const call = (key: string) =>
    agents[0]!.call(current.defineSkill(contract), key, {
      key,
      onWaiting: ({ approvals }) => approvals.map(({ id }) => asked.add(id)),
    });
  async function approve(count: number, before?: () => Promise<unknown>): Promise<void> {
    await until(() => asked.size === count);
    await before?.();
    await until(
      async () => (await runCommand(mesh.nodes[0]!, 'approvals', 'approve', [...asked].at(-1)!)).code === 0,
    );
  }

  await replaceShop(earlier);
  const result = call('ada');
  await approve(1, () => replaceShop(current));
  await until(() => asked.size === 2);
  const second = [...asked].at(-1)!;

  // That node cannot let a handler wait on its worker.
  await Promise.all([call('plain'), approve(3)]);
  expect(onWarning).toHaveBeenCalledExactlyOnceWith(expect.stringContaining('starts again'));

  await replaceShop(earlier);
  await runCommand(mesh.nodes[0]!, 'approvals', 'approve', second);
  await approve(4, async () => {
    await mesh.nodes[0]!.kill();
    await mesh.restart(0, { command: resolve('cli/ampmesh.js'), port: Number(new URL(url).port) });
    await replaceShop(current, { replay: 'strict' });
  });
  expect([await result, acts]).toEqual(['done', ['a', 'book a', 'b', 'book b', 'book plain', 'c', 'book c']]);
});
