/** Starts the agent that draws charts of other agents' findings. */
import { runAgents } from './start-agent.ts';
import { charts } from './work/index.ts';

await runAgents(charts);
