/** A worker process that does the same work as an agent and over HTTP. It has one agent and one path for each sickness. */
import { createServer } from 'node:http';
import { createAgentKey, defineAgent, startAgents } from '../../client/index.ts';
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

// HAProxy counts open requests for each backend, and a caller for each agent. One agent would mix the experiments' counts.
const agents = Object.keys(sicknesses).map((kind) =>
  defineAgent({ name: `${name}-${kind}`, skills: [skillFor(kind).handle(() => work(kind))] }),
);
const connect = async () => ({ nodes: [{ url, token }], key: await createAgentKey() });
await startAgents(agents, { connect });
console.log('ready');
