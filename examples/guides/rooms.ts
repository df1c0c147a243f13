// A visitor reports dirt once a minute. The janitor comes only where the reports add up.
import { defineAgent } from 'ampmesh';

export const visitor = defineAgent({
  name: 'visitor',
  async onStart(self) {
    for (const room of ['hall', 'kitchen', 'kitchen', 'hall']) {
      await self.traces.deposit(`rooms/${room}`, { kind: 'dirty', halfLifeMs: 60_000 });
      await self.sleep(60_000);
    }
  },
});

export const janitor = defineAgent({
  name: 'janitor',
  onTrace: {
    'rooms/': ({ location, amount }, self) =>
      self.log(`${amount > 1.3 ? 'cleans' : 'ignores'} ${location} at ${amount.toFixed(1)}`),
  },
});
