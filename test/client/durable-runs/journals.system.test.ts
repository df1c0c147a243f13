/** One call passes between the clients and nodes of release 0.7.0 and this one. */
import { join, resolve } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import * as current from '../../../client.ts';
import { nodesAsProcesses, until } from '../../harness/nodes.ts';
import { runCommand } from '../../node/permissions/scene.ts';
import { unpackRelease } from '../../package/unpack-release.ts';

const mesh = nodesAsProcesses();
const agents: current.RunningAgent[] = [];
afterAll(() => Promise.all(agents.map((agent) => agent.stop(0))).then(mesh.stop));

test('a journal of 0.7.0 resumes after an upgrade, and no step repeats', async () => {
  const command = unpackRelease('0.7.0', join(mesh.folder, 'release'));
  const earlier: typeof current = await import(join(command, '../../client/index.ts'));
  const { agentUrl: url, agentToken: token } = await mesh.start({ command });
  const init = {
    stateKey: await current.createAgentKey(),
    connect: async () => ({ nodes: [{ url, token }], key: await current.createAgentKey() }),
  };
  const contract = { name: 'order', description: 'Handles an order', state: { name: 'order' } };
  const book = current.defineSkill({ name: 'book', description: 'Books a room' });
  const acts: string[] = [];

  async function handle(_: string, self: current.Self): Promise<string> {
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
    await agents.pop()?.stop();
    const skills = [defineSkill(contract).handle(handle, own)];
    agents.push(...(await startAgents([defineAgent({ name: 'shop', skills })], init)));
  }

  await replaceShop(earlier);
  const [hotel] = await earlier.startAgents(
    [
      earlier.defineAgent({
        name: 'hotel',
        skills: [book.handle((text) => String(acts.push(`book ${text}`)))],
      }),
    ],
    init,
  );
  onTestFinished(() => hotel!.stop(0));

  const asked = new Set<string>();
  const result = hotel!.call(current.defineSkill(contract), 'ada', {
    key: 'ada',
    onWaiting: ({ approvals }) => approvals.map(({ id }) => asked.add(id)),
  });
  async function approve(count: number): Promise<void> {
    await until(() => asked.size === count);
    await until(
      async () => (await runCommand(mesh.nodes[0]!, 'approvals', 'approve', [...asked].at(-1)!)).code === 0,
    );
  }

  await until(() => asked.size === 1);
  await mesh.nodes[0]!.kill();
  await mesh.restart(0, { command: resolve('cli/ampmesh.js'), port: Number(new URL(url).port) });
  await replaceShop(current);
  await approve(1);
  await until(() => asked.size === 2);
  await replaceShop(current, { replay: 'strict' });
  await approve(2);
  await approve(3);

  expect([await result, acts]).toEqual(['done', ['a', 'book a', 'b', 'book b', 'c', 'book c']]);
});
