// The seventh agent. Start it while the mesh runs, and the next request can use it.
import { defineAgent, defineSkill } from 'ampmesh';
import * as z from 'zod';

const orderTaxi = defineSkill({
  name: 'order_taxi',
  description: 'Orders a taxi that picks somebody up at a place and time',
  input: z.object({ place: z.string(), date: z.iso.date(), time: z.string() }),
  output: z.object({ ride: z.string() }),
});

export const taxis = defineAgent({
  name: 'taxis',
  skills: [orderTaxi.handle(({ date, time }) => ({ ride: `T-${date}-${time}` }))],
});
