/** Starts a complete node by the package's name, then uses its web UI, its MCP endpoint and a detached job. */
import { connectAgent, createAgentKey, offerForAsks, openJobs, serveTasks } from 'ampmesh/client';
import { startNode } from 'ampmesh/server';

const node = await startNode({ data: process.argv[2] ?? 'server-node', port: 0, embedder: 'builtin' });

const page = await fetch(node.httpUrl);
const mcp = await fetch(`${node.httpUrl}/mcp`, {
  method: 'POST',
  headers: {
    authorization: `Bearer ${node.agentToken}`,
    accept: 'application/json, text/event-stream',
    'content-type': 'application/json',
  },
  body: JSON.stringify({ jsonrpc: '2.0', id: 1, method: 'tools/list' }),
});
const hasAskTool = (await mcp.text()).includes('"name":"ask"');

const nodes = [{ url: node.agentUrl, token: node.agentToken }];
const capabilities = [{ text: 'Tunes pianos' }];
const tuner = await connectAgent({ nodes, name: 'tuner', key: await createAgentKey(), capabilities });
offerForAsks(tuner);
serveTasks(tuner, () => 'The piano is tuned.');
const owner = await connectAgent({ nodes, name: 'owner', key: await createAgentKey() });
const jobs = openJobs(owner);
const { id } = await jobs.start({ query: 'Tune my piano' });
const result = await jobs.result(id);

const isAnswered = JSON.stringify(result).includes('The piano is tuned.');
process.stdout.write(JSON.stringify({ page: page.headers.get('content-type'), hasAskTool, isAnswered }));
for (const agent of [tuner, owner]) agent.close();
await node.stop();
