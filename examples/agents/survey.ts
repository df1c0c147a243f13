import { defineAgent, defineSkill } from 'ampmesh';

const probe = defineSkill({ name: 'probe', description: 'Measures soil moisture', readOnly: true });

const scout = (name: string, confidence: number) =>
  defineAgent({
    name,
    skills: [probe.handle((field) => `The ${field} field is dry`)],
    onBid: () => confidence,
    onBallot: () => 'yes',
  });

export const scouts = [scout('drone', 0.9), scout('rover', 0.6)];

export const grower = defineAgent({
  name: 'grower',
  async onStart(self) {
    const team = await self.formCoalition({ goal: 'Survey the farm', parts: { soil: probe.with('north') } });
    await self.graph.claim(team.results.soil);

    const voters = ['drone', 'rover'];
    const vote = await self.decide({ question: 'Water it?', options: ['yes', 'no'], voters });
    self.log(`water: ${vote.outcome}`);
  },
});
