/** A team of three levels. A desk hires researchers, each calls the pricer, and two reviewers vote. */
import type { LlmRequest } from '../../../client/define/llm/shared-llm.ts';
import { type AgentDefinition, defineAgent, defineSkill } from '../../../index.ts';

export const quote = defineSkill({ name: 'quote', description: 'Quotes an order', readOnly: true });
export const research = defineSkill({ name: 'research', description: 'Researches an item', readOnly: true });
export const price = defineSkill({ name: 'price', description: 'Prices an item', readOnly: true });

export const desk = defineAgent({
  name: 'desk',
  skills: [
    quote.handle(async (order, self) => {
      const parts = Object.fromEntries(
        order.split(',').map((item, at) => [`item${at}`, research.with(item)]),
      );
      const { results } = await self.formCoalition({ goal: 'Quote an order', parts });
      const total = await self.llm(`Add: ${Object.values(results).join(' + ')}`, { system: 'You add.' });
      await self.decide({ question: 'Send the quote?', options: ['yes', 'no'], voters: ['rev1', 'rev2'] });
      return total;
    }),
  ],
});

const createResearcher = (name: string, onBid: NonNullable<AgentDefinition['onBid']>) =>
  defineAgent({
    name,
    onBid,
    skills: [
      research.handle(async (item, self) =>
        self.call(price, await self.llm(item, { system: 'You repeat.' })),
      ),
    ],
  });

const createReviewer = (name: string) =>
  defineAgent({
    name,
    onBallot: ({ question }, self) => self.llm(question, { system: 'You review.', choices: ['yes', 'no'] }),
  });

export const helpers = [
  createResearcher('res1', () => 0.8),
  createResearcher('res2', () => 0.8),
  createResearcher('res3', () => undefined),
  createReviewer('rev1'),
  createReviewer('rev2'),
];

export const createPricer = (system = 'You price in euros.') =>
  defineAgent({
    name: 'pricer',
    skills: [
      price.handle(async (item, self) => {
        if (item === 'washer') throw new RangeError(item);
        if (item === 'lockedpin') await new Promise(() => undefined);
        return String(await self.llm(item, { system, choices: [3, 300] }));
      }),
    ],
  });

/** A sound request takes seven calls. */
export async function answer({
  prompt,
  system = '',
}: Pick<LlmRequest, 'prompt' | 'system'>): Promise<string> {
  if (system.startsWith('You repeat')) return prompt;
  if (system.startsWith('You review')) return 'yes';
  if (system.startsWith('You add')) {
    return String(prompt.match(/\d+/g)!.reduce((sum, digits) => sum + Number(digits), 0));
  }

  if (prompt === 'slowgear') await new Promise((resolve) => setTimeout(resolve, 12_000));
  if (system.includes('Explain') && !system.includes('refused')) return 'Let me think about it.';
  return system.includes('cents') ? '300' : '3';
}
