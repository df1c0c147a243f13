// A teacher and a student discuss a question, until both give the same answer.
import { defineAgent, defineSkill } from 'ampmesh';
import * as z from 'zod';

const discuss = defineSkill({
  name: 'discuss',
  description: 'Discusses a multiple-choice question',
  input: z.object({ question: z.string() }),
  output: z.object({ turns: z.array(z.string()), answer: z.string().nullable() }),
  readOnly: true,
});

export const host = defineAgent({
  name: 'host',
  skills: [
    discuss.handle(async ({ question }, self) => {
      const turns: string[] = [];
      let last: string | undefined;

      for (const side of ['teacher', 'student', 'teacher', 'student']) {
        // Each side sees its own turns as the assistant's.
        const earlier = turns.map((content, at) => ({
          role: (turns.length - at) % 2 === 0 ? ('assistant' as const) : ('user' as const),
          content,
        }));
        const opening = side === 'teacher' ? [{ role: 'user' as const, content: question }] : [];
        const system = `You are the ${side}. Briefly check each step of the other side. The question: ${question}`;
        const turn = await self.llm([...opening, ...earlier], { system, temperature: 0.2 });
        turns.push(turn);

        const answer = await self.llm(`Which option does this text choose?\n${turn}`, {
          choices: ['A', 'B', 'C', 'D', 'none'],
        });
        if (answer !== 'none' && answer === last) return { turns, answer };
        last = answer;
      }
      return { turns, answer: null };
    }),
  ],
});
