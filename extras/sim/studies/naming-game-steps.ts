// The naming game of naming-game.ts as a stepped model.
import type { StepAgent, StepContext, StepObserverContext } from 'ampmesh/client';

// `agreement` is the probability that a success makes both agents forget their other words. With `messages`, agents talk
// by messages instead of changing each other directly, so that the light and the full mode can delay them.
export const settings = { agreement: 1, messages: false };

interface Speaker extends StepAgent<Speaker, Content> {
  readonly given: typeof settings;
  words: number[];
}
type Content = { word: number; isReply: boolean };
type Context = StepContext<Speaker>;

// All agents share the handlers, which takes less memory than closures for each.
export default (_index: number, _count: number, given: typeof settings): Speaker => ({
  given,
  words: [],
  step,
  on,
});

function step(this: Speaker, context: Context) {
  if (this.words.length === 0) this.words = [context.index];
  const to = context.randomNeighbour();
  if (to === undefined) return;
  const word = this.words[Math.floor(context.random() * this.words.length)]!;
  if (this.given.messages) context.send({ to, content: { word, isReply: false } });
  else if (hear(context.agents[to]!, word, context)) agree(this, word);
}

function on(this: Speaker, { from, content }: { from: number; content: Content }, context: Context) {
  if (content.isReply) {
    agree(this, content.word);
  } else if (hear(this, content.word, context)) {
    context.send({ to: from, content: { ...content, isReply: true } });
  }
}

/** Returns whether the hearer agrees on the word. */
function hear(hearer: Speaker, word: number, { random }: Context): boolean {
  if (!hearer.words.includes(word)) {
    hearer.words.push(word);
    return false;
  }
  if (hearer.given.agreement < 1 && random() >= hearer.given.agreement) return false;
  agree(hearer, word);
  return true;
}

function agree(agent: Speaker, word: number): void {
  if (agent.words.length > 1 || agent.words[0] !== word) agent.words = [word];
}

export function observe({ agents, timeUntil }: StepObserverContext<Speaker>) {
  const word = agents[0]!.words[0];
  timeUntil(
    'consensusStep',
    agents.every(({ words }) => words.length === 1 && words[0] === word),
  );
}
