// A booker asks for a seat, two calls below the traveller.
import { defineAgent, defineSkill } from 'ampmesh';
import { z } from 'zod';

const plan = defineSkill({ name: 'plan', description: 'Plans a trip' });
const book = defineSkill({ name: 'book', description: 'Books a flight' });

const booking = book.handle(async (city, self, work) => {
  work.partial(`Flights to ${city} are free.`);
  const row = await self.askUser('Which row?', { schema: z.int() });
  return `Booked row ${row ?? 1}.`;
});
const planning = plan.handle((city, self) => self.call(book, city));

export const booker = defineAgent({ name: 'booker', skills: [booking] });
export const planner = defineAgent({ name: 'planner', skills: [planning] });

export const traveller = defineAgent({
  name: 'traveller',
  async onStart(self) {
    const result = await self.call(plan, 'Rome', {
      onEvent(event) {
        if (event.type === 'TEXT_MESSAGE_CONTENT') self.log(event.delta);
      },
      onQuestion(question) {
        self.log(`${question.from} asks: ${question.text}`);
        return 12;
      },
    });
    self.log(result);
  },
});
