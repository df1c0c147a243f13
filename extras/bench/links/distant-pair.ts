/** Two node processes at the ends of a slow line, with a caller on the near one and a worker on the far one. */
import { join } from 'node:path';
import * as z from 'zod';
import { spawnNode } from '../../../node/local/spawn-node.ts';
import { type LineShape, startSlowLine } from '../../../sim/live/slow-line.ts';
import type { Release } from '../lookup-mesh.ts';
import type { Endings } from './with-nodes.ts';

const value = z.object({ id: z.int() });

export async function startDistantPair(
  { command, client }: Release,
  shape: LineShape,
  folder: string,
  endings: Endings,
) {
  const start = (name: string, bootstrap: readonly string[] = []) =>
    spawnNode({ name, data: join(folder, name), mesh: 'links', command, bootstrap });
  const far = await start('far');
  const line = await startSlowLine(Number(/tcp\/(\d+)/.exec(far.addresses[0]!)![1]), shape);
  endings.push(line.stop);
  const near = await start('near', [far.addresses[0]!.replace(/tcp\/\d+/, `tcp/${line.port}`)]);
  const echo = client.defineSkill({ name: 'echo', description: 'Echoes', input: value, output: value });
  async function attach({ agentUrl: url, agentToken: token }: typeof far, isWorker: boolean) {
    const name = isWorker ? 'worker' : 'caller';
    const definition = client.defineAgent({ name, skills: isWorker ? [echo.handle((given) => given)] : [] });
    const connect = async () => ({ nodes: [{ url, token }], key: await client.createAgentKey() });
    const [self] = await client.startAgents([definition], { connect });
    endings.push(() => self!.agent.close());
    return self!;
  }
  const [worker, caller] = [await attach(far, true), await attach(near, false)];
  const call = () => caller.call(echo, { id: 1 });
  await call();
  return { worker: worker.agent, caller: caller.agent, call, line };
}
