/** A worker without an LLM. Run it, then try `ampmesh ask "Count the words: one two three"`. */
import { connectAgent, offerForAsks, serveWork } from 'ampmesh/client';

const agent = await connectAgent({ name: 'counter', capabilities: [{ text: 'Counts the words of a text' }] });
offerForAsks(agent); // Without this line, it gets only tasks that name it or call for bids.
serveWork(agent, { work: async ({ content }) => `${String(content).split(/\s+/).length} words` });
console.log(`${agent.name} is ready`);
