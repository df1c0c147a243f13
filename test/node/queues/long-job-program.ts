/** For the simulator: each call for a node starts its carrier again, and at node 4 the expert; the first at node 0 also asks. */
import { setTimeout as sleep } from 'node:timers/promises';
import { carryJobs, connectAgent, createAgentKey, openJobs, runExpert } from '../../../client.ts';
import type { ProgramContext } from '../../../protocol/programs/study.ts';
import { stepCapability, stepExpert } from './step-expert.ts';

const stepCount = 240;
let isAsked = false;

export default async function main({ index, nodes, count }: ProgramContext): Promise<void> {
  // They die with their node.
  const here = { nodes: nodes.slice(0, 1), reconnectMs: 0 };
  const runner = await connectAgent({ ...here, name: `carrier-${index}`, key: await createAgentKey() });
  carryJobs(runner, { connect: (key) => connectAgent({ ...here, name: 'asker', key }) }).ended.catch(() =>
    count('carriersLost'),
  );
  if (index === 4) {
    const agent = await connectAgent({
      ...here,
      name: 'sheep',
      key: await createAgentKey(),
      capabilities: stepCapability,
    });
    const step = (at: number) => sleep(60_000, String(at)).finally(() => count('steps'));
    runExpert(agent, stepExpert('sheep', stepCount, step), { callMs: 86_400_000, onNote: () => undefined });
  }
  if (isAsked) return;
  isAsked = true;
  const jobs = openJobs(await connectAgent({ nodes, name: 'owner', key: await createAgentKey() }));
  await jobs.start({ id: 'long', query: 'Count sheep' });
  const { contributions } = await jobs.result('long');
  const whole = Array.from({ length: stepCount }, (_, at) => at).join(' ');
  count(String(contributions[0]?.content).endsWith(`: ${whole}`) ? 'right' : 'wrong');
}
