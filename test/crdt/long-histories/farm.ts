/** The tutorial's farm, with traces. Each reading replaces the earlier one of its field. */
import * as z from 'zod';
import { defineAgent, defineSkill, type Self } from '../../../client.ts';

export const fields = ['north', 'south', 'east', 'west'];

const probe = defineSkill({
  name: 'probe',
  description: 'Measures soil moisture in a field',
  output: z.object({ moisture: z.number() }),
  readOnly: true,
});

export const defineScout = (name: string, confidence: number, joinsSpaces = false) =>
  defineAgent({
    name,
    skills: [probe.handle(() => ({ moisture: 12 }))],
    ...(joinsSpaces && { onMessage: () => undefined }),
    onBid: () => confidence,
    onClaim: () => 'support',
    onBallot: () => 'yes',
  });

export const grower = defineAgent({ name: 'grower', onBallot: () => 'yes' });

export const fieldOf = (round: number) => fields[round % fields.length]!;
export const readingOf = (round: number) => `Reading ${round} of the ${fieldOf(round)} field: 土壌水分 12 %`;

/** The steps of one round, in their order. */
export const farmSteps = {
  survey: (self: Self, round: number) =>
    self.formCoalition({
      goal: `Survey the ${fieldOf(round)} field`,
      parts: { soil: probe.with(fieldOf(round)) },
    }),

  claim: (self: Self, round: number) =>
    self.graph.claim(readingOf(round), { subject: fieldOf(round), predicate: 'reading', value: round }),

  trace: (self: Self, round: number) => self.traces.deposit(`visits/${round}`, { halfLifeMs: 1_000 }),

  async vote(self: Self, round: number) {
    const { outcome } = await self.decide({
      question: `Water the ${fieldOf(round)} field?`,
      options: ['yes', 'no'],
      voters: ['grower', 'drone', 'rover'],
      timeoutMs: 10_000,
    });
    if (outcome !== 'yes') throw new Error(`The vote ended with ${outcome}.`);
  },
};
