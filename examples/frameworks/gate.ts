// Each user may cause 20 LLM calls a day, and 8 in one turn.
import { defineAgent, defineSkill, type Usage } from 'ampmesh';
import * as z from 'zod';

const usersFrom = ['web'];
const amount = z.object({ calls: z.int() });
const advise = defineSkill({ name: 'advise', description: 'Gives travel advice' });
const chat = defineSkill({ name: 'chat', description: 'Runs a turn', usersFrom });
const take = defineSkill({
  name: 'take',
  description: 'Takes LLM calls from a budget',
  input: amount,
  output: amount,
  state: { name: 'allowance', initial: { left: 20 } },
  usersFrom,
});

const taking = take.handle((wanted, _self, { state }) => {
  const calls = Math.min(wanted.calls, state.left);
  state.left -= calls;
  return { calls };
});

const runTurn = chat.handle(async (text, self) => {
  const key = new Date().toISOString().slice(0, 10);
  const { calls } = await self.call(take, { calls: 8 }, { key });
  if (calls === 0) return 'You have used up today’s budget.';

  let unused = 0;
  const onUsage = (bill: Usage) => {
    unused = calls - bill.calls;
  };
  try {
    return await self.call(advise, text, { budget: { calls }, onUsage });
  } finally {
    await self.call(take, { calls: -unused }, { key });
  }
});

export const gate = defineAgent({ name: 'gate', skills: [runTurn, taking] });
