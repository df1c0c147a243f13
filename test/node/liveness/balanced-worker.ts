/** A worker process that serves the same work through the mesh and over HTTP, with one agent and one URL for each kind of fault. */
import { createServer } from 'node:http';
import { createAgentKey, defineAgent, startAgents } from '../../../client.ts';
import { pause } from './scene.ts';
import { sicknesses, skillFor } from './sick-scene.ts';

const [name = '', port, url = '', token = ''] = process.argv.slice(2);

async function work(kind: string): Promise<string> {
  await (name === 'worker0' ? sicknesses[kind as keyof typeof sicknesses]() : pause(1_000));
  return 'weighed';
}

createServer((request, response) => {
  work(request.url!.slice(1)).then(
    (text) => response.end(text),
    () => response.writeHead(500).end(),
  );
}).listen(Number(port), '127.0.0.1');

// A caller balances by each agent's open calls, over all skills. Separate agents keep the four experiments independent,
// as separate backends do in HAProxy.
const agents = Object.keys(sicknesses).map((kind) =>
  defineAgent({ name: `${name}-${kind}`, skills: [skillFor(kind).handle(() => work(kind))] }),
);
const connect = async () => ({ nodes: [{ url, token }], key: await createAgentKey() });
await startAgents(agents, { connect });
console.log('ready');
