// Ordinary agents of `ampmesh/client`: the first asks, the others are experts that take their time and sometimes fail.
import { ask, connectAgent, createAgentKey, type ProgramContext, runExpert } from 'ampmesh/client';

export const settings = { failShare: 0 };

const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

export default async function main(context: ProgramContext<typeof settings>) {
  const { nodes, name, index } = context;
  const capabilities = index === 0 ? [] : [{ text: 'Writes a chapter of a travel guide' }];
  const agent = await connectAgent({ nodes, name, key: await createAgentKey(), capabilities });
  if (index === 0) {
    await sleep(3000);
    const job = await ask(agent, { query: 'Write a travel guide', deadlineMs: 60_000 });
    context.measure('seconds', job.durationMs / 1000);
    context.measure('missing', job.unmet.length);
    return;
  }
  const part = { id: `chapter-${index}`, text: `chapter ${index}` };
  runExpert(
    agent,
    {
      judge: () => ({ confidence: 0.8, offer: `I write ${part.text}`, provides: [part] }),
      async contribute({ mine }) {
        if (mine.length > 0) return [];
        context.count('attempts');
        await sleep(2000 + 4000 * Math.random());
        if (Math.random() < context.settings.failShare) throw new Error('no idea');
        return [{ type: 'proposal', content: `The sights of town ${index}.`, meets: [part.id] }];
      },
    },
    { onProblem: () => context.count('problems') },
  );
}
