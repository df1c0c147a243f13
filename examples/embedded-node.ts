/** A complete node inside your own program. Run it with `node examples/embedded-node.ts`, then try `ampmesh open`. */
import { startNode } from 'ampmesh/server';

const node = await startNode({ data: './.ampmesh/embedded' });
console.log(`Agents join at ${node.agentUrl}`);
