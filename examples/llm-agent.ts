/** An LLM agent that bids for requests, and leads or joins teams. Try `ampmesh ask "Which river is the longest?"`. */
import { connectAgent, serveModel } from 'ampmesh/client';
import { openLlm } from 'ampmesh/server';

// Or name one: { url: 'http://127.0.0.1:11434/v1', name: 'qwen3' }.
const llm = await openLlm('auto');
const can = 'Answers questions about geography: countries, cities, rivers and mountains';
const agent = await connectAgent({ name: 'geographer', capabilities: [{ text: can }] });
serveModel(agent, { can, models: [llm] });
console.log(`${agent.name} is ready`);
