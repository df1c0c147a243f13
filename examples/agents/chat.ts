// In a new project, run `ampmesh agent dev examples/chat.ts`, and then `ampmesh call chat Hello --key ada`.
import { defineAgent, defineSkill } from 'ampmesh';

const state = { name: 'conversation', initial: { turns: [] as string[] } };
export const chat = defineSkill({
  name: 'chat',
  description: 'Answers in a conversation',
  state,
  stream: true,
  live: true,
});

export const assistant = defineAgent({
  name: 'assistant',
  skills: [
    chat.handle(async function* (text, self, work) {
      yield `This is turn ${work.state.turns.push(text)}.`;
      // After a crash, a step that has finished does not run again.
      yield await self.step('reply', () => `You said: ${text}`);
    }),
  ],
});
