// Experts research a question, and hire each other for its follow-up questions. The work survives crashes.
import { setTimeout } from 'node:timers/promises';
import { defineAgent, defineSkill, type Self } from 'ampmesh';

const followUps: Record<string, string[]> = {
  'market: Should we sell e-bikes?': ['law: Which rules apply?', 'tech: Which motor?', 'money: What profit?'],
  'law: Which rules apply?': ['tech: How fast are they?', 'money: Which duties?'],
  'tech: Which motor?': ['law: Which power is legal?', 'market: What do riders want?'],
  'money: What profit?': ['market: At what price?', 'tech: How long do they last?'],
};

/** Stands for the costly work, such as a search or an LLM call. It returns the follow-up questions. */
async function study(question: string): Promise<string[]> {
  await setTimeout(1_000);
  return followUps[question] ?? [];
}

const dig = defineSkill({
  name: 'dig',
  description: 'Researches a question',
  bidsSeeInput: true,
  state: { name: 'dig' },
});
const research = defineSkill({ name: 'research', description: 'Leads a study', state: { name: 'research' } });

async function hire(self: Self, questions: string[]): Promise<string[]> {
  const { results } = await self.formCoalition({
    goal: 'Research e-bikes',
    parts: Object.fromEntries(questions.map((question) => [question, dig.with(question, { key: question })])),
    onPart: ({ key, worker }) => self.log(`${worker} has answered "${key}"`),
    budget: { calls: 50 },
    timeoutMs: 600_000,
  });
  return Object.values(results);
}

const expert = (field: string) =>
  defineAgent({
    name: `${field}-expert`,
    onBid: ({ input }) => (String(input).startsWith(field) ? 0.9 : 0.2),
    skills: [
      dig.handle(async (question, self) => {
        const more = await self.step('study', () => study(question));
        const findings = more.length > 0 ? await hire(self, more) : [];
        return [question, ...findings].join('\n');
      }),
    ],
  });

export const experts = ['market', 'law', 'tech', 'money'].map(expert);

export const lead = defineAgent({
  name: 'lead',
  skills: [research.handle(async (question, self) => (await hire(self, [question])).join())],
});

export const reader = defineAgent({
  name: 'reader',
  async onStart(self) {
    const init = { key: 'e-bikes', idempotencyKey: 'first', timeoutMs: 600_000 };
    const report = await self.call(research, 'market: Should we sell e-bikes?', init);
    self.log(`The report answers ${report.split('\n').length} questions`);
  },
});
