/** Runs the `outliers` agent, which finds extreme values and raises concerns about means that they distort. */
import { runAgents } from './start-agent.ts';
import { outliers } from './work/index.ts';

await runAgents(outliers);
