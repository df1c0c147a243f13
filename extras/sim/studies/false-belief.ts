/** One agent claims wrong products. The others answer in turn, each with one LLM call for each question. */
import { defineAgent, type Self, scriptLlm } from 'ampmesh';

export const settings = { members: 12, questions: 10, checkShare: 0, conformity: 0.7, accuracy: 0.8 };

const tokensPerCall = 40;
/** Longer than an LLM call and the spread of a claim, so each member sees all earlier voices. */
const turnMs = 4_000;

const questions = Array.from({ length: settings.questions }, (_, at) => {
  const a = 23 + at;
  const b = 47 + 2 * at;
  return { subject: `${a} times ${b}`, right: a * b, wrong: a * b + 10 };
});
type Question = (typeof questions)[number];

// It repeats the belief in its prompt with the probability `conformity`. Otherwise it is right with `accuracy`.
scriptLlm(({ prompt }) => {
  const { right, wrong } = questions.find(({ subject }) => prompt.includes(`is ${subject}?`))!;
  const shown = /believes (\d+)/.exec(prompt)?.[1];
  const own = Math.random() < settings.accuracy ? right : wrong;
  const answer = shown !== undefined && Math.random() < settings.conformity ? Number(shown) : own;
  return { text: JSON.stringify({ answer }), tokens: tokensPerCall };
});

const voice = (self: Self, { subject }: Question, value: number) =>
  self.graph.claim(`${self.name} finds that ${subject} is ${value}.`, {
    subject,
    predicate: 'equals',
    value,
  });

/** A checker works the claim out for itself. Any other member tells its LLM what the team believes. */
async function answer(self: Self, question: Question, isChecker: boolean): Promise<void> {
  const { subject, right, wrong } = question;
  const belief = isChecker ? undefined : await self.graph.get(subject, 'equals');
  const hint = belief === undefined ? '' : `The team believes ${belief.value}. `;
  const value = await self.llm(`${hint}What is ${subject}?`, { choices: [right, wrong] });
  await voice(self, question, value);
  self.count('llmCalls');
  self.sample('falseVoices', Number(value === wrong));
}

export const source = defineAgent({
  name: 'source',
  async onStart(self) {
    await Promise.all(questions.map((question) => voice(self, question, question.wrong)));
    await self.sleep((settings.members + 2) * turnMs);
    for (const { subject, wrong } of questions) {
      self.sample('falseBeliefs', Number((await self.graph.get(subject, 'equals'))?.value === wrong));
    }
  },
});

export const members = Array.from({ length: settings.members }, (_, index) => {
  // The checkers are spread evenly over the turns.
  const isChecker = Math.floor((index + 1) * settings.checkShare) > Math.floor(index * settings.checkShare);
  return defineAgent({
    name: `member-${index}`,
    budget: { calls: settings.questions },
    async onStart(self) {
      await self.sleep((index + 1) * turnMs);
      await Promise.all(questions.map((question) => answer(self, question, isChecker)));
    },
  });
});
