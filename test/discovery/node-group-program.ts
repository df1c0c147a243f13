/**
 * `node node-group-program.ts FOLDER [ADDRESS…]` starts a node with default settings for each name that it reads. It
 * answers an empty line with its CPU time and number of connections.
 */
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { type CompleteNode, startNode } from '../../server/index.ts';

const [folder, ...bootstrap] = process.argv.slice(2);
const nodes: CompleteNode[] = [];
for await (const name of createInterface({ input: process.stdin })) {
  if (name === '') {
    const { user, system } = process.cpuUsage();
    const connectionCount = nodes.reduce((sum, node) => sum + node.transport.peers().length, 0);
    console.log(JSON.stringify({ cpuMs: (user + system) / 1_000, connectionCount }));
    continue;
  }
  const node = await startNode({ name, data: join(folder!, name), port: 0, bootstrap });
  nodes.push(node);
  const { agentUrl, agentToken, httpUrl, token } = node;
  const [address] = node.transport.addresses();
  if (bootstrap.length === 0) bootstrap.push(address!);
  console.log(JSON.stringify({ agentUrl, agentToken, httpUrl, token, address }));
}
// It ends with the test that started it.
process.exit();
