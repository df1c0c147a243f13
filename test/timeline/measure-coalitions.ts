/** `node measure-coalitions.ts ROOT FOLDER`: prints the CPU ms of one coalition in that release, with its nodes and agents. */
import { join } from 'node:path';

const [root, folder] = process.argv.slice(2) as [string, string];
const counts = { warmUp: 10, measured: 40 };
const client: typeof import('../../client/index.ts') = await import(join(root, 'client/index.ts'));
const { startNode }: typeof import('../../server/index.ts') = await import(join(root, 'server/index.ts'));

const probe = client.defineSkill({ name: 'probe', description: 'Measures soil moisture' });
const bootstrap: string[] = [];

async function start(name: string, skills = [probe.handle(() => 'dry')]) {
  const listen = ['/ip4/127.0.0.1/tcp/0'];
  const node = await startNode({
    name,
    data: join(folder, name),
    port: 0,
    listen,
    bootstrap: [...bootstrap],
    embedder: 'builtin',
  });
  bootstrap.push(...node.transport.addresses());
  const nodes = [{ url: node.agentUrl, token: node.token }];
  return (await client.startAgents([client.defineAgent({ name, skills })], { nodes }))[0]!;
}

await start('drone');
await start('rover');
const grower = await start('grower', []);
await grower.find('measures soil moisture', { count: 2 });

async function survey(count: number): Promise<void> {
  const parts = { north: probe.with('north'), south: probe.with('south') };
  for (let done = 0; done < count; done++) await grower.formCoalition({ goal: 'Survey the farm', parts });
}

// On a busy machine, code that is not compiled yet can miss the time for bids.
for (let count = 0; count < counts.warmUp; count++) await survey(1).catch(console.error);
const before = process.cpuUsage();
await survey(counts.measured);
const { user, system } = process.cpuUsage(before);
console.log((user + system) / 1_000 / counts.measured);
process.exit();
