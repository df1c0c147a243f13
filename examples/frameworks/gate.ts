// Each user may cause 20 LLM calls a day.
import { defineAgent, defineSkill, type Usage } from 'ampmesh';

const usersFrom = ['web'];
const state = { name: 'spending', initial: { calls: 0 } };
const advise = defineSkill({ name: 'advise', description: 'Gives travel advice' });
const chat = defineSkill({ name: 'chat', description: 'Opens a turn', usersFrom });
const spend = defineSkill({ name: 'spend', description: 'Runs a turn', state, usersFrom });

const openTurn = chat.handle((text, self) => {
  const today = new Date().toISOString().slice(0, 10);
  return self.call(spend, text, { key: today });
});

const runTurn = spend.handle(async (text, self, { state }) => {
  const calls = 20 - state.calls;
  if (calls <= 0) return 'You have used up today’s budget.';

  const onUsage = (bill: Usage) => {
    state.calls += bill.calls;
  };
  // A handler that throws would not store its state.
  const answering = self.call(advise, text, { budget: { calls }, onUsage });
  return answering.catch((error: Error) => `No answer: ${error.message}`);
});

export const gate = defineAgent({ name: 'gate', boundSelf: true, skills: [openTurn, runTurn] });
