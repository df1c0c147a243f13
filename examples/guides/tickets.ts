// An LLM sorts tickets, within a budget that the requester sets.
import { defineAgent, defineSkill } from 'ampmesh';

const sort = defineSkill({ name: 'sort', description: 'Sorts a support ticket', readOnly: true });

export const sorter = defineAgent({
  name: 'sorter',
  skills: [
    sort.handle((ticket, self) =>
      self.llm(`Which team should get this ticket?\n${ticket}`, { choices: ['billing', 'repairs'] }),
    ),
  ],
});

export const inbox = defineAgent({
  name: 'inbox',
  async onStart(self) {
    const { results, usage } = await self.formCoalition({
      goal: 'Sort the inbox',
      parts: { ada: sort.with('My invoice is wrong'), bo: sort.with('My screen is broken') },
      budget: { calls: 5 },
    });
    self.log(`Ada goes to ${results.ada}, and Bo goes to ${results.bo}`);
    self.log(`That took ${usage?.calls} LLM calls`);
  },
});
