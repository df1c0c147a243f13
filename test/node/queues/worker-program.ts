/** An agent to be killed: `node worker-program.ts NODES` serves the queue; with `PART STEPS STEP_MS` it is an expert. */
import { writeSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { connectAgent, createAgentKey, runExpert } from '../../../client.ts';
import { stepCapability, stepExpert } from './step-expert.ts';

const [nodes, part, stepCount, stepMs] = process.argv.slice(2);
// It ends with the test that started it.
process.stdin.on('end', () => process.exit()).resume();
const agent = await connectAgent({
  nodes: JSON.parse(nodes!),
  name: part ?? 'worker',
  key: await createAgentKey(),
  capabilities: part === undefined ? [] : stepCapability,
  reconnectMs: 600_000,
});
const tell = (line: string) => void writeSync(1, `${line}\n`);

if (part === undefined) {
  agent.queue<number>('squares').serve(({ value, attempt }) => [value ** 2, attempt], {
    concurrency: 25,
    onAccepted: ({ id, attempt }) => tell(`${id} ${attempt}`),
  });
} else {
  const step = async (at: number) => {
    tell(await sleep(Number(stepMs), 'step'));
    return String(at);
  };
  runExpert(agent, stepExpert(part, Number(stepCount), step), { callMs: 3_600_000, onNote: () => undefined });
  tell('ready');
}
