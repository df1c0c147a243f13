// The same work as a call, as a coalition and as a task in a queue.
import { defineAgent, defineSkill } from 'ampmesh';

const shout = defineSkill({ name: 'shout', description: 'Writes a text in capitals', readOnly: true });

const crier = (name: string, confidence: number) =>
  defineAgent({
    name,
    skills: [shout.handle((text) => text.toUpperCase())],
    onBid: () => confidence,
    onStart(self) {
      self.agent.queue<string, string>('shouts').serve((task) => task.value.toUpperCase());
    },
  });

export const criers = [crier('ada', 0.9), crier('bo', 0.4)];

export const mayor = defineAgent({
  name: 'mayor',
  async onStart(self) {
    self.log(`The call returns ${await self.call(shout, 'one')}`);

    const team = await self.formCoalition({ goal: 'Tell the town', parts: { news: shout.with('two') } });
    self.log(`The coalition returns ${team.results.news} from ${team.workers.news}`);

    const queue = self.agent.queue<string, string>('shouts');
    const id = await queue.add('three');
    self.log(`The queue returns ${await queue.result(id)}`);
  },
});
