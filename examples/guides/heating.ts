// Two sensors report a temperature, three checkers confirm it, and a heater acts on what is confirmed.
import { defineAgent } from 'ampmesh';

function defineSensor(name: string, readings: { pauseMs: number; degrees: number }[]) {
  return defineAgent({
    name,
    async onStart(self) {
      for (const { pauseMs, degrees } of readings) {
        await self.sleep(pauseMs);
        await self.graph.set('hall', 'temperature', degrees);
      }
    },
  });
}

export const sensors = [
  defineSensor('north', [
    { pauseMs: 3_000, degrees: 18 },
    { pauseMs: 8_000, degrees: -80 },
  ]),
  defineSensor('south', [{ pauseMs: 7_000, degrees: 25 }]),
];

export const checkers = ['ada', 'bo', 'cy'].map((name) =>
  defineAgent({
    name,
    onClaim({ predicate, value }) {
      if (predicate !== 'temperature') return;
      return Number(value) > -30 && Number(value) < 60 ? 'support' : 'dispute';
    },
  }),
);

let isHeating = false;

export const heater = defineAgent({
  name: 'heater',
  onBelief: {
    temperature({ subject, belief }, self) {
      if (belief?.status !== 'fact') return;
      const isCold = Number(belief.value) < 20;
      if (isCold !== isHeating) self.log(`${subject} has ${belief.value} degrees: ${isCold ? 'on' : 'off'}`);
      isHeating = isCold;
    },
  },
  async onStart(self) {
    await self.sleep(15_000);
    const belief = await self.graph.get('hall', 'temperature');
    if (belief === undefined) return;

    const { value, status, agents, against } = belief;
    self.log(`${value} is a ${status}: ${agents.length} for, ${against} against`);
  },
});
