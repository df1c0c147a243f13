// A receptionist hands each request to the agent that can solve it.
import { defineAgent, defineSkill } from 'ampmesh';

const help = defineSkill({ name: 'help', description: 'Answers a customer' });
const refund = defineSkill({ name: 'refund', description: 'Refunds an order' });

export const billing = defineAgent({
  name: 'billing',
  skills: [refund.handle((request) => `Billing has refunded "${request}"`)],
});

export const reception = defineAgent({
  name: 'reception',
  skills: [
    help.handle((request, self) => {
      if (request.startsWith('order')) return self.call(refund, request);
      return 'We open at nine';
    }),
  ],
});

export const customer = defineAgent({
  name: 'customer',
  async onStart(self) {
    self.log(await self.call(help, 'opening hours'));
    self.log(await self.call(help, 'order 17', { timeoutMs: 10_000 }));
  },
});
