// The minimal naming game (Baronchelli, Felici, Loreto, Caglioti and Steels 2006). A speaker says one of its words to a
// neighbour. If the hearer knows the word, both forget all others. Otherwise the hearer learns it.
import type { BehaviourContext, Heard, ObserverContext } from 'ampmesh/client';

// The probability that a success makes both agents forget their other words.
export const settings = { agreement: 1 };

export default function makeAgent(index: number, _count: number, { agreement }: typeof settings) {
  let words: string[] = [];
  const know = (known: string[], context: BehaviourContext) => {
    words = known;
    context.measure('words', words.length);
    context.measure('word', Number(words[0]));
  };
  return {
    // Speaking begins after one second, when all agents have joined.
    start: (context: BehaviourContext) => context.after(1000 + 1000 * context.random(), 'speak'),
    on({ type, from, content }: Heard, context: BehaviourContext) {
      const word = content as string;
      if (type === 'alarm') {
        if (words.length === 0) know([String(index)], context);
        const others = context.neighbours();
        const to = others[Math.floor(context.random() * others.length)];
        const said = words[Math.floor(context.random() * words.length)];
        if (to !== undefined) context.send({ type: 'question', to, content: said });
        context.after(500 + 1000 * context.random(), 'speak');
      } else if (type === 'question') {
        if (!words.includes(word)) return know([...words, word], context);
        if (context.random() >= agreement) return;
        know([word], context);
        context.send({ type: 'answer', to: from, content: word });
      } else if (type === 'answer') know([word], context);
    },
  };
}

export function observe({ totalOf, valuesOf, timeUntil }: ObserverContext) {
  timeUntil('consensusMs', totalOf('words') === 1 && new Set(valuesOf('word')).size === 1);
}
