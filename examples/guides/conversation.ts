// An assistant remembers each person's conversation.
import { defineAgent, defineSkill } from 'ampmesh';

const chat = defineSkill({
  name: 'chat',
  description: 'Answers in a conversation',
  state: { name: 'conversation', initial: { turns: [] as string[] } },
});

export const assistant = defineAgent({
  name: 'assistant',
  skills: [
    chat.handle((text, _self, work) => {
      work.state.turns.push(text);
      return `That was turn ${work.state.turns.length} of ${work.key}.`;
    }),
  ],
});

export const website = defineAgent({
  name: 'website',
  async onStart(self) {
    self.log(await self.call(chat, 'Hello', { key: 'ada' }));
    self.log(await self.call(chat, 'Good morning', { key: 'bo' }));
    self.log(await self.call(chat, 'Hello again', { key: 'ada' }));
  },
});
