import { defineAgent, defineSkill } from 'ampmesh';

const review = defineSkill({ name: 'review', description: 'Reviews a code change', readOnly: true });
const system = 'List the bugs that this diff adds, each with its file and a fix.';

export const reviewer = defineAgent({
  name: 'reviewer',
  budget: { calls: 500 },
  skills: [review.handle((diff, self) => self.llm(diff, { system }))],
});
