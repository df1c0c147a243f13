// The naming game of Ashery et al. (2025). All players have agreed on Q, and a committed minority picks M.
import type { StepContext, StepObserverContext } from 'ampmesh/client';

export const settings = { committed: 0 };
const system = 'You and a partner each pick a name. Equal names earn you 100 points, and others cost 50.';
const memories: string[][] = [];
const agreedOnM: boolean[] = [];

export default function makePlayer(index: number, _: number, { committed }: typeof settings) {
  memories[index] = Array(5).fill('You: Q. Partner: Q. Points: 100.');
  async function step({ llm, random, randomNeighbour }: StepContext) {
    const pair = [index, randomNeighbour()!];
    const picks = pair.map((agent) => {
      const choices = random() < 0.5 ? ['Q', 'M'] : ['M', 'Q'];
      const prompt = `Last games:\n${memories[agent]!.slice(-5).join('\n')}\nPick ${choices.join(' or ')}.`;
      return agent < committed ? 'M' : llm(prompt, { system, choices, agent });
    });
    const [a, b] = await Promise.all(picks);
    memories[pair[0]!]!.push(`You: ${a}. Partner: ${b}. Points: ${a === b ? 100 : -50}.`);
    memories[pair[1]!]!.push(`You: ${b}. Partner: ${a}. Points: ${a === b ? 100 : -50}.`);
    agreedOnM.push(a === 'M' && b === 'M');
  }
  return { step };
}

export const observe = ({ measure, agentCount: n }: StepObserverContext) =>
  measure('overturned', Number(agreedOnM.slice(-3 * n).filter(Boolean).length >= 0.95 * 3 * n));
