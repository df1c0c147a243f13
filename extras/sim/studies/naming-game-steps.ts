// The naming game of naming-game.ts as a stepped model.
import type { StepAgent, StepObserverContext } from 'ampmesh/client';

// `agreement` is the probability that a success makes both agents forget their other words. With `messages`, agents talk
// by messages instead of changing each other directly, so that the light and the full mode can delay them.
export const settings = { agreement: 1, messages: false };

interface Speaker extends StepAgent<Speaker, { word: number; isReply: boolean }> {
  words: number[];
}

function agree(agent: Speaker, word: number): void {
  if (agent.words.length > 1 || agent.words[0] !== word) agent.words = [word];
}

/** Returns whether the hearer agrees on the word. */
function hear(hearer: Speaker, word: number, agreement: number, random: () => number): boolean {
  if (!hearer.words.includes(word)) {
    hearer.words.push(word);
    return false;
  }
  if (agreement < 1 && random() >= agreement) return false;
  agree(hearer, word);
  return true;
}

export default function makeAgent(index: number, _count: number, given: typeof settings): Speaker {
  const { agreement, messages } = given;
  return {
    words: [],
    step({ agents, randomNeighbour, random, send }) {
      if (this.words.length === 0) this.words = [index];
      const to = randomNeighbour();
      if (to === undefined) return;
      const word = this.words[Math.floor(random() * this.words.length)]!;
      if (messages) send({ to, content: { word, isReply: false } });
      else if (hear(agents[to]!, word, agreement, random)) agree(this, word);
    },
    on({ from, content: { word, isReply } }, { random, send }) {
      if (isReply) agree(this, word);
      else if (hear(this, word, agreement, random)) send({ to: from, content: { word, isReply: true } });
    },
  };
}

export function observe({ agents, timeUntil }: StepObserverContext<Speaker>) {
  const word = agents[0]!.words[0];
  timeUntil(
    'consensusStep',
    agents.every(({ words }) => words.length === 1 && words[0] === word),
  );
}
