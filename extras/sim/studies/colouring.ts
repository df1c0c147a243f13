// Graph colouring as in AgentsNet (Grötschla et al. 2025): rounds of messages, and then each agent answers.
import type { ChatMessage, StepContext } from 'ampmesh/client';
import { z } from 'zod';

export default function makeAgent(index: number) {
  const history: ChatMessage[] = [];
  const inbox: string[] = [];
  const agent = {
    degree: 0,
    colour: 0,
    start: ({ neighbours }: StepContext) => Object.assign(agent, { degree: neighbours().length }),
    on: ({ from, content }: { from: number; content: string }) => inbox.push(`From ${from}: ${content}`),
    async step({ llm, send, step, agents, neighbours }: StepContext<{ degree: number }>) {
      const choices = Array.from({ length: Math.max(...agents.map((a) => a.degree)) + 1 }, (_, at) => at + 1);
      const system = `You are agent ${index}. Pick a group from 1 to ${choices.length} that none of your neighbours (${neighbours()}) picks.`;
      const prompt = `${inbox.splice(0).join('\n')}\n${step < 5 ? 'Write to each neighbour.' : 'Name your group.'}`;
      if (step === 5) {
        return Object.assign(agent, { colour: await llm(prompt, { system, history, choices }) });
      }
      const schema = z.object(Object.fromEntries(neighbours().map((to) => [to, z.string().max(60)])));
      const reply = await llm(prompt, { system, history, schema });
      history.push({ role: 'user', content: prompt }, { role: 'assistant', content: JSON.stringify(reply) });
      for (const to of neighbours()) send({ to, content: reply[to] });
    },
    advance: ({ measure, neighbours, agents }: StepContext<{ colour: number }>) =>
      measure('proper', Number(neighbours().every((other) => agents[other]!.colour !== agent.colour))),
  };
  return agent;
}
