// Each translator bids high for its own language, and low for the others.
import { defineAgent, defineSkill } from 'ampmesh';

const greet = defineSkill({ name: 'greet', description: 'Greets in a language', bidsSeeInput: true });

const translator = (name: string, language: string, greeting: string) =>
  defineAgent({
    name,
    concurrency: 1,
    skills: [greet.handle((wanted) => (wanted === language ? greeting : 'Hello'))],
    onBid: ({ input }) => (input === language ? 0.9 : 0.3),
  });

export const translators = [translator('anna', 'German', 'Hallo'), translator('luc', 'French', 'Salut')];

export const editor = defineAgent({
  name: 'editor',
  async onStart(self) {
    const { results, workers } = await self.formCoalition({
      goal: 'Greet our readers',
      parts: { de: greet.with('German'), fr: greet.with('French') },
    });
    self.log(`${results.de} from ${workers.de}`);
    self.log(`${results.fr} from ${workers.fr}`);
  },
});
