import type { ModelMessage } from 'ai';
import { defineAgent, defineSkill, type Usage } from 'ampmesh';
import { converse } from './existing.ts';

const usersFrom = ['web'];
const thread = { name: 'thread', initial: { messages: [] as ModelMessage[] } };
const chat = defineSkill({ name: 'chat', description: 'Opens a turn', state: { name: 'turn' }, usersFrom });
const reply = defineSkill({ name: 'reply', description: 'Replies to a traveller', state: thread, usersFrom });
const plan = defineSkill({ name: 'plan', description: 'Plans and books a trip', state: { name: 'plan' } });

const openTurn = chat.handle((text, self, { key = '', user }) => {
  const onUsage = (bill: Usage) => self.log(`The turn of ${user} has cost`, bill);
  return self.call(reply, text, { key, budget: { calls: 20 }, onUsage });
});
const answer = reply.handle(async (content, self, { key, state: { messages } }) => {
  messages.push({ role: 'user', content });
  const text = await converse(messages, { plan: self.tool(plan, { key }) }, self.modelClient({ show: true }));
  messages.push({ role: 'assistant', content: text });
  return text;
});
export const concierge = defineAgent({ name: 'concierge', skills: [openTurn, answer] });
