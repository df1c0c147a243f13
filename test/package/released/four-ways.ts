/** A node of its own, and a worker with one loop for each way to give work, as the last release had them. */
import {
  callForProposals,
  connectAgent,
  createAgentKey,
  formCoalition,
  openMemory,
  requestTask,
  serveCoalitions,
  serveContracts,
  serveHandoffs,
  serveTasks,
} from 'ampmesh/client';
import { startNode } from 'ampmesh/node';

const node = await startNode({
  name: 'own',
  data: process.argv[2]!,
  mesh: `released-${process.pid}`,
  host: ['127.0.0.1'],
  port: 0,
  listen: ['/ip4/127.0.0.1/tcp/0'],
  announce: [],
  bootstrap: [],
  mdns: false,
  relay: false,
  swarmKey: '',
  hosts: [],
  origins: [],
  blobBytesMax: 2 ** 20,
  messagesPerSecondMax: 200,
  wakeThreshold: 0.2,
  onFatal: console.error,
});
const nodes = [{ url: node.agentUrl, token: node.token }];
const asker = await connectAgent({ nodes, name: 'asker', key: await createAgentKey() });
const worker = await connectAgent({
  nodes,
  name: 'worker',
  key: await createAgentKey(),
  capabilities: [{ text: 'bake bread' }],
});

const skills = ['bake bread'];
const consider = () => ({
  cost: { tokens: 1, moneyMicros: 0, timeMs: 10_000 },
  quality: 0.9,
  confidence: 0.9,
  skills,
});
serveTasks(worker, () => 'by task');
serveContracts(worker, { consider, work: () => 'by contract' });
serveCoalitions(worker, { consider, work: () => 'by team' });
serveHandoffs(worker, { consider: () => true, start: () => undefined });

const call = { to: [worker.did], skills, bidMs: 2_000, leaseMs: 10_000, endMs: 30_000 };
const task = await requestTask(asker, worker.did, 'a loaf');
console.log(task.content);
const contract = await callForProposals(asker, { ...call, content: 'a loaf' });
console.log(contract.kind === 'result' && contract.result.content);
const team = await formCoalition(asker, { ...call, goal: 'a loaf' });
console.log((await team.ended).results.get('bake bread')?.content);
const handoffs = serveHandoffs(asker, { consider: () => true, start: () => undefined });
console.log((await handoffs.handOff(worker.did, { task: team.id, content: 'a loaf' })).kind);
console.log(String(await openMemory(asker, 'commons').counter('loaves').add(3)));
await node.stop();
process.exit(0);
