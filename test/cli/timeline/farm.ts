/** Generated agents that bid, fail, claim and vote. The same definitions run on real nodes and in the simulator. */
import { type AgentDefinition, defineAgent, defineSkill } from '../../../client.ts';

export interface Scout {
  readonly name: string;
  readonly confidence: number;
  readonly isBroken: boolean;
  readonly stance: 'support' | 'dispute';
  readonly choice: 'yes' | 'no';
}

/** The grower comes first. It logs `done` at its end. */
export function defineFarm(scouts: readonly Scout[]): readonly AgentDefinition[] {
  const probe = defineSkill({ name: 'probe', description: 'Measures soil moisture' });
  const grower = defineAgent({
    name: 'grower',
    async onStart(self) {
      const voters = await self.find('measures soil moisture', { count: scouts.length });
      await self.formCoalition({ goal: 'Survey the farm', parts: { north: probe.with('north') } });
      await self.graph.claim('The north field is dry');
      await self.decide({ question: 'Water it?', options: ['yes', 'no'], voters });
      self.log('done');
    },
  });

  const defineScout = ({ name, confidence, isBroken, stance, choice }: Scout) =>
    defineAgent({
      name,
      skills: [probe.handle(() => (isBroken ? Promise.reject(new Error('no sensor')) : 'dry'))],
      onBid: () => confidence,
      onClaim: () => stance,
      onBallot: () => choice,
    });
  return [grower, ...scouts.map(defineScout)];
}
