/** A broadcast and its offers. Those who offer then meet in a space, where one proposes and the other builds on it. */
import { defineAgent } from 'ampmesh';
import { connectSpace } from 'ampmesh/client';

export const cook = defineAgent({
  name: 'cook',
  onBroadcast: ({ text }) =>
    text.includes('dinner') ? { offer: 'I plan the food', confidence: 0.9 } : undefined,
  async onMessage({ type, space }, self) {
    // A space's goal arrives as its first broadcast.
    if (type === 'broadcast' && space !== undefined) await self.agent.propose('Risotto', { space });
  },
});

export const sommelier = defineAgent({
  name: 'sommelier',
  onBroadcast: () => ({ offer: 'I choose the wine', confidence: 0.7 }),
  async onMessage(message, self) {
    if (message.type !== 'proposal' || message.space === undefined) return;
    await self.agent.buildOn(message.id, `${message.content} with Soave`, { space: message.space });
  },
});

export const host = defineAgent({
  name: 'host',
  async onStart(self) {
    const offers = await self.broadcast('Who helps with a dinner for six?');
    for (const { name, offer } of offers) self.log(`${name} offers: ${offer}`);
    const helpers = offers.map(({ did }) => did);
    await connectSpace(self.agent, helpers, { goal: 'Plan the dinner' });
  },
  onMessage: (message, self) => message.type === 'build_on' && self.log(`The menu: ${message.content}`),
});
