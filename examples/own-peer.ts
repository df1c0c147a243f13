/** An agent as its own libp2p peer: the node runs in the agent's process. `node examples/own-peer.ts` starts both. */
import { defineAgent, defineSkill, startAgents } from 'ampmesh';
// This needs the whole package. A project from `ampmesh agent new` has only the client.
import { startNode } from 'ampmesh/server';

const shout = defineSkill({ name: 'shout', description: 'Writes a text in capital letters' });
const shouter = defineAgent({ name: 'shouter', skills: [shout.handle((text) => text.toUpperCase())] });

// To join other peers, add `join` with a link from `ampmesh invite`. For other machines, also remove `listen`.
const node = await startNode({ data: './.ampmesh/shouter', port: 0, listen: ['/ip4/127.0.0.1/tcp/0'] });
await startAgents([shouter], { nodes: [{ url: node.agentUrl, token: node.token }] });
console.log(`shouter is ready at ${node.agentUrl}`);
