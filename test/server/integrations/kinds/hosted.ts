/** The TypeScript agent of the table of operations, as a host runs it. A task `{ op, input }` makes it perform that operation. */
import * as z from 'zod';
import { defineAgent, defineSkill } from '../../../../client.ts';
import { performOperation } from './perform-operation.ts';
import { skills, voterSkill } from './skills.ts';

const input = z.object({ op: z.string(), input: z.record(z.string(), z.unknown()) });
const perform = defineSkill({ name: 'perform', description: 'Performs an operation', input });
const tune = defineSkill({ name: 'tune', description: skills.TypeScript });
const shout = defineSkill({ name: 'shout', description: 'Converts to capital letters' });

export const agent = defineAgent({
  name: 'typescript',
  description: voterSkill,
  onBallot: () => 'yes',
  onStart(self) {
    self.agent.queue<string, string>('typescript-queue').serve(({ value }) => value.toUpperCase());
  },
  skills: [
    tune.handle((_, __, { known }) => `by typescript ${JSON.stringify(known)}`),
    perform.handle(async ({ op, input: given }, self) => {
      if (op === 'coalition') {
        return JSON.stringify(
          await self.formCoalition({ goal: 'Shout', parts: { loud: shout.with(String(given.text)) } }),
        );
      }
      if (op !== 'decide') return performOperation(self.agent, op, given);

      const voters = await self.find(String(given.who), { count: 3 });
      return String(
        (await self.decide({ question: String(given.question), options: ['yes', 'no'], voters })).outcome,
      );
    }),
  ],
});
