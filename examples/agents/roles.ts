/** Roles that emerge: equal agents bid higher for what they have practised, and so become specialists. */
import { defineAgent, defineSkill } from 'ampmesh';

const write = defineSkill({ name: 'write', description: 'Writes an article' });
const draw = defineSkill({ name: 'draw', description: 'Draws a picture' });

export const workers = ['ada', 'bo'].map((name) => {
  let practised: string | undefined;
  return defineAgent({
    name,
    skills: [write, draw].map((skill) =>
      skill.handle((topic) => {
        practised = skill.name;
        return `${skill.name}: ${topic}`;
      }),
    ),
    onBid: ({ skill }) => {
      if (practised === undefined) return 0.5;
      return practised === skill ? 0.9 : 0.1;
    },
  });
});

export const editor = defineAgent({
  name: 'editor',
  async onStart(self) {
    const done = { write: new Set<string>(), draw: new Set<string>() };
    for (const topic of ['tea', 'rain', 'maps']) {
      for (const [key, skill] of [
        ['write', write],
        ['draw', draw],
      ] as const) {
        const { workers } = await self.formCoalition({ goal: topic, parts: { only: skill.with(topic) } });
        done[key].add(workers.only);
      }
    }
    self.log(`writers: ${[...done.write]}; illustrators: ${[...done.draw]}`);
  },
});
