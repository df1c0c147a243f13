/** A worker that knows only the fields of plain messages. */
import { connectAgent, createAgentKey, type Delivered } from '../../../client.ts';
import { addressOfPlace } from '../../../sim/programs/virtual-network.ts';
import { render } from './studio.ts';

/** Returns the messages that it receives. `choose` picks the labels that it bids for. */
export async function startBareWorker(
  node: number,
  run: () => string,
  choose = (labels: string[]) => labels,
) {
  const agent = await connectAgent({
    name: 'bare',
    nodes: [addressOfPlace(node)],
    key: await createAgentKey(),
    capabilities: [{ capability: render.name, text: render.description, tags: [`skill:${render.name}`] }],
  });
  const received: Delivered[] = [];

  agent.on('message', async (message) => {
    const to = message.from;
    received.push(message);
    if (message.type === 'cfp') {
      await agent.send({
        type: 'bid',
        to,
        task: message.task,
        confidence: 1,
        ext: { skills: choose(message.skills!) },
      });
    }
    if (message.type === 'award') {
      await agent.send({ type: 'result', to, task: message.task, fencing: message.fencing, content: run() });
    }
  });

  await new Promise((resolve) => setTimeout(resolve, 3_000));
  return received;
}
