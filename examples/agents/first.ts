import { defineAgent, defineSkill } from 'ampmesh';
import { z } from 'zod';

const input = z.object({ text: z.string() });
const output = z.object({ words: z.number() });
const description = 'Counts the words of a text';
export const count = defineSkill({ name: 'count', description, input, output, readOnly: true });
const countWords = count.handle(({ text }) => ({ words: text.split(' ').length }));
export const counter = defineAgent({ name: 'counter', skills: [countWords] });
export const reader = defineAgent({
  name: 'reader',
  async onStart(self) {
    const [found] = await self.find('word count');
    self.log(found.name, await self.call(count, { text: 'one two three' }, { to: found }));
  },
});
