// A group chat without a moderator's rules. Each member reads the chat, and bids for the next turn.
import { defineAgent, defineSkill } from 'ampmesh';

const speak = defineSkill({
  name: 'speak',
  description: 'Speaks in a chat',
  readOnly: true,
  bidsSeeInput: true,
});

/** A member wants to speak when the last message has its cue. */
const member = (name: string, cue: string, message: string) =>
  defineAgent({
    name,
    skills: [speak.handle(() => message)],
    onBid: ({ input }) => (String(input).split('\n').at(-1)!.includes(cue) ? 0.9 : 0.1),
  });

export const members = [
  member('writer', 'slogan', 'My draft is "Bikes that cure colds".'),
  member('lawyer', 'draft', 'We cannot prove a cure. Change that claim.'),
  member('editor', 'claim', 'We take "Bikes for every hill". DONE'),
];

export const chair = defineAgent({
  name: 'chair',
  async onStart(self) {
    const chat = ['We need a slogan.'];

    while (chat.length < 10 && !chat.at(-1)!.endsWith('DONE')) {
      const parts = { turn: speak.with(chat.join('\n')) };
      const { results, workers } = await self.formCoalition({ goal: 'Agree on a slogan', parts });
      chat.push(results.turn);
      self.log(`${workers.turn} says: ${results.turn}`);
    }
  },
});
