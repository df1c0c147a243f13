// A shop asks a warehouse before it takes an order.
import { defineAgent, defineSkill } from 'ampmesh';
import { z } from 'zod';

class OutOfStock extends Error {}

const stock = defineSkill({
  name: 'stock',
  description: 'Counts a part in the warehouse',
  output: z.object({ left: z.int() }),
  readOnly: true,
});

const order = defineSkill({
  name: 'order',
  description: 'Orders a part',
  input: z.object({ part: z.string(), count: z.int() }),
  errors: [OutOfStock],
});

export const warehouse = defineAgent({
  name: 'warehouse',
  skills: [stock.handle((part) => ({ left: part === 'valve' ? 3 : 0 }))],
});

export const shop = defineAgent({
  name: 'shop',
  skills: [
    order.handle(async ({ part, count }, self) => {
      const { left } = await self.call(stock, part);
      if (left < count) throw new OutOfStock(`only ${left} left`);
      return `Ordered ${count} of ${left}.`;
    }),
  ],
});

export const customer = defineAgent({
  name: 'customer',
  async onStart(self) {
    for (const count of [2, 5]) {
      try {
        self.log(await self.call(order, { part: 'valve', count }));
      } catch (error) {
        if (!(error instanceof OutOfStock)) throw error;
        self.log(`Cannot order ${count}: ${error.message}`);
      }
    }
  },
});
