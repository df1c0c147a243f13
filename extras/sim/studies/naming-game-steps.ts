// The naming game of naming-game.ts as a stepped model. Agents interact only by messages, so the same file shows the effect
// of delays in the light and the full mode.
import type { StepAgent, StepObserverContext } from 'ampmesh/client';

// The probability that a success makes both agents forget their other words.
export const settings = { agreement: 1 };

interface Speaker extends StepAgent<Speaker, { word: number; isReply: boolean }> {
  words: number[];
}

export default function makeAgent(index: number, _count: number, { agreement }: typeof settings): Speaker {
  return {
    words: [],
    step({ randomNeighbour, pick, send }) {
      if (this.words.length === 0) this.words = [index];
      const to = randomNeighbour();
      if (to !== undefined) send({ to, content: { word: pick(this.words), isReply: false } });
    },
    on({ from, content: { word, isReply } }, { random, send }) {
      if (isReply) this.words = [word];
      else if (!this.words.includes(word)) this.words.push(word);
      else if (random() < agreement) {
        this.words = [word];
        send({ to: from, content: { word, isReply: true } });
      }
    },
  };
}

export function observe({ agents, timeUntil }: StepObserverContext<Speaker>) {
  const word = agents[0]!.words[0];
  timeUntil('consensusStep', agents.every(({ words }) => words.length === 1 && words[0] === word));
}
