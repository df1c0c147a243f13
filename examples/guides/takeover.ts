// The best bidder fails, so the next one gets the part.
import { defineAgent, defineSkill } from 'ampmesh';

const deliver = defineSkill({ name: 'deliver', description: 'Delivers a parcel' });

export const drone = defineAgent({
  name: 'drone',
  onBid: () => 0.9,
  skills: [
    deliver.handle((parcel, self) => {
      self.log(`The drone cannot lift the ${parcel}`);
      throw new Error('too heavy');
    }),
  ],
});

export const van = defineAgent({
  name: 'van',
  onBid: () => 0.5,
  skills: [deliver.handle((parcel) => `delivered the ${parcel}`)],
});

export const sender = defineAgent({
  name: 'sender',
  async onStart(self) {
    const team = await self.formCoalition({ goal: 'Move house', parts: { piano: deliver.with('piano') } });
    self.log(`The ${team.workers.piano} has ${team.results.piano}`);
  },
});
