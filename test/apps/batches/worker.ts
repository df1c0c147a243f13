/** A worker as a process. `pay` is not safe to repeat, and notes each start in the file of the first argument. */
import { appendFileSync, existsSync } from 'node:fs';
import * as z from 'zod';
import { defineAgent, defineSkill, startAgents } from '../../../client.ts';

const [log = '', style = ''] = process.argv.slice(2);

const pay = defineSkill({ name: 'pay', description: 'Pays an invoice' }).handle(async (invoice, self) => {
  appendFileSync(log, `${invoice}\n`);
  if (invoice === 'endless') await self.sleep(600_000);
  await self.llm(invoice);
  if (invoice.startsWith('slow')) await self.sleep(3_000);
  return `paid ${invoice}`;
});

const label = defineSkill({
  name: 'label',
  description: 'Labels a ticket',
  input: z.object({ text: z.string(), amount: z.number(), isUrgent: z.boolean().optional() }),
  output: z.object({ label: z.string(), twice: z.number() }),
  readOnly: true,
});
const labelling = label.handle(async ({ text, amount }, self) => {
  if (text.includes('broken') && !existsSync(`${log}.repaired`)) throw new Error('the ticket is broken');
  await self.llm(text);
  return { label: amount > 1_000 ? text + style : text, twice: 2 * amount };
});

const review = defineSkill({
  name: 'review',
  description: 'Reviews a ticket',
  state: { name: 'reviews', initial: { count: 0 } },
}).handle(async (text, self, { state }) => {
  const goal = 'Label it';
  const { results } = await self.formCoalition({
    goal,
    parts: { first: label.with({ text, amount: 1 }) },
  });
  if (text === 'twice' && !existsSync(`${log}.repaired`)) throw new Error('not yet');
  return `${results.first.label} ${++state.count}`;
});

const judge = defineSkill({
  name: 'judge',
  description: 'Judges a label',
  input: z.object({ output: z.string(), expected: z.string() }),
  output: z.object({ score: z.boolean(), reason: z.string() }),
  readOnly: true,
}).handle(({ output, expected }) => ({ score: output.startsWith(expected), reason: 'Its start decides.' }));

const payroll = defineSkill({ name: 'payroll', description: 'Names its caller', audience: ['ada'] }).handle(
  (_text, _self, { caller }) => caller.person ?? '',
);
const ledger = defineSkill({
  name: 'ledger',
  description: 'Names its caller',
  audience: ['ada'],
  state: { name: 'ledgers' },
}).handle((_text, _self, { caller }) => caller.person ?? '');

await startAgents([
  defineAgent({ name: 'accountant', skills: [payroll, ledger] }),
  defineAgent({ name: 'clerk', skills: [pay, labelling] }),
  defineAgent({ name: 'reviewer', skills: [review, judge] }),
]);
console.log('ready');
