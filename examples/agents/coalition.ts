/** A coalition: agents bid for the parts of a goal, and do them in parallel. */
import { defineAgent, defineSkill } from 'ampmesh';
import { z } from 'zod';

const trip = { input: z.object({ city: z.string() }), output: z.object({ euros: z.number() }) };
const flight = defineSkill({ name: 'flight', description: 'Books a flight', ...trip });
const hotel = defineSkill({ name: 'hotel', description: 'Books a hotel room', ...trip });

export const airline = defineAgent({ name: 'airline', skills: [flight.handle(() => ({ euros: 120 }))] });
export const hotels = [
  defineAgent({ name: 'hostel', skills: [hotel.handle(() => ({ euros: 30 }))], onBid: () => 0.4 }),
  defineAgent({ name: 'palace', skills: [hotel.handle(() => ({ euros: 200 }))], onBid: () => 0.9 }),
];

export const traveller = defineAgent({
  name: 'traveller',
  async onStart(self) {
    const { results, workers } = await self.formCoalition({
      goal: 'A weekend in Lisbon',
      parts: { travel: flight.with({ city: 'Lisbon' }), stay: hotel.with({ city: 'Lisbon' }) },
    });
    self.log(
      `${results.travel.euros + results.stay.euros} euros, with ${workers.travel} and ${workers.stay}`,
    );
  },
});
