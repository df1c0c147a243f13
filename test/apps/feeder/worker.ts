/** A worker as a process. Its skills note what they do in the file of the first argument. */
import { appendFileSync, existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import * as z from 'zod';
import { defineAgent, defineSkill, startAgents } from '../../../client.ts';

const [log = ''] = process.argv.slice(2);
const input = z.object({
  id: z.int(),
  fails: z.boolean().optional(),
  hangs: z.boolean().optional(),
  ms: z.int().optional(),
});
const output = z.object({ twice: z.int() });
const isBroken = (fails = false) => fails && !existsSync(`${log}.repaired`);
const delayed = new Set<number>();
let runningCount = 0;

/** It has effects, and filters out every tenth input. Each line has the id, and the inputs that ran at that time. */
const mail = defineSkill({
  name: 'mail',
  description: 'Sends a mail',
  input,
  output: output.nullable(),
}).handle(async ({ id, fails, hangs, ms }) => {
  runningCount += 1;
  appendFileSync(log, `${id} ${runningCount}\n`);
  await sleep(ms ?? 0);
  runningCount -= 1;
  if (isBroken(hangs)) await new Promise(() => undefined);
  if (isBroken(fails)) throw new Error(`the address ${id} is broken`);
  return id % 10 === 0 ? null : { twice: 2 * id };
});

/** `ms` delays only the first try of an input. */
const double = defineSkill({
  name: 'double',
  description: 'Doubles a number',
  input,
  output,
  readOnly: true,
}).handle(async ({ id, ms }) => {
  if (ms !== undefined && !delayed.has(id)) {
    delayed.add(id);
    await sleep(ms);
  }
  return { twice: 2 * id };
});

const ponder = defineSkill({
  name: 'ponder',
  description: 'Asks an LLM',
  input,
  output,
  readOnly: true,
}).handle(async ({ id }, self) => {
  await self.llm(`Double ${id}`);
  return { twice: 2 * id };
});

const converse = defineSkill({
  name: 'converse',
  description: 'Holds a dialogue of two turns with an LLM',
  input,
  output,
  readOnly: true,
}).handle(async ({ id }, self) => {
  const question = { role: 'user', content: `${id}. ${'Which option follows? '.repeat(45)}` } as const;
  const answer = { role: 'assistant', content: await self.llm([question], { model: 'talker' }) } as const;
  await self.llm([question, answer, { role: 'user', content: 'Why?' }], { model: 'talker' });
  return { twice: 2 * id };
});

const book = defineSkill({
  name: 'book',
  description: 'Books a sum',
  input,
  output,
  state: { name: 'books' },
}).handle(async ({ id, fails }, self) => {
  await self.step('note', () => appendFileSync(log, `${id} 1\n`));
  if (isBroken(fails)) throw new Error('not yet');
  return { twice: 2 * id };
});

await startAgents([defineAgent({ name: 'clerk', skills: [mail, double, ponder, converse, book] })]);
console.log('ready');
