/** Traces (stigmergy): visitors mark the places where they met a problem, and a janitor goes where the marks add up. */
import { defineAgent } from 'ampmesh';

export const visitors = ['kitchen', 'hall', 'kitchen'].map((room, at) =>
  defineAgent({
    name: `visitor-${at}`,
    onStart: (self) => self.traces.deposit(`rooms/${room}`, { kind: 'dirty', halfLifeMs: 60_000 }),
  }),
);

export const janitor = defineAgent({
  name: 'janitor',
  onTrace: { 'rooms/': ({ location, amount }, self) => amount > 1.5 && self.log(`cleans ${location}`) },
});
