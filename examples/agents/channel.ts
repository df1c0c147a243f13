/** A direct channel: an ordered stream between two agents, with flow control. Nodes do not store it. */
import { defineAgent } from 'ampmesh';
import { acceptChannels, collaborate } from 'ampmesh/client';

export const logger = defineAgent({
  name: 'logger',
  description: 'Records temperature readings',
  onStart: (self) =>
    acceptChannels(self.agent, async (channel) => {
      const readings = await Array.fromAsync(channel);
      self.log(`received ${readings.join(', ')}`);
    }),
});

export const sensor = defineAgent({
  name: 'sensor',
  async onStart(self) {
    const [found] = await self.find('records temperatures');
    const channel = await collaborate(self.agent, found.did);
    for (const reading of ['20 °C', '21 °C', '23 °C']) await channel.send(reading);
    channel.close();
  },
});
