/** Starts the statistics agent, which describes every numeric column and adds outlier-free means on request. */
import { runAgents } from './start-agent.ts';
import { statistics } from './work/index.ts';

await runAgents(statistics);
