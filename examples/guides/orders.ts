// A clerk has two skills. It knows nothing of the workflow that calls them.
import { defineAgent, defineSkill } from 'ampmesh';

const quote = defineSkill({ name: 'quote', description: 'Prices a number of chairs', readOnly: true });
const order = defineSkill({ name: 'order', description: 'Places an order' });

export const clerk = defineAgent({
  name: 'clerk',
  skills: [quote.handle((count) => `${Number(count) * 45} EUR`), order.handle((goods) => `Ordered ${goods}`)],
});
