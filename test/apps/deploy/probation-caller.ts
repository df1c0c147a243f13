/** Reads `{ skill, options }` from each line, calls the skill, and prints the answer or `failed`. It also serves the bank. */
import { existsSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { defineAgent, defineSkill, startAgents } from '../../../client.ts';
import { AmpError } from '../../../protocol/errors.ts';

const [outageFile = ''] = process.argv.slice(2);
const bank = defineSkill({ name: 'bank', description: 'Reads a balance' });
const outage = () => new AmpError('AMP-2704', 'Its LLM is down.', { origin: 'llm' });
const readBalance = () => (existsSync(outageFile) ? Promise.reject(outage()) : '1');
const [caller] = await startAgents(
  [defineAgent({ name: 'caller' }), defineAgent({ name: 'teller', skills: [bank.handle(readBalance)] })],
  { onWarning: () => undefined, onError: () => undefined },
);

for await (const line of createInterface({ input: process.stdin })) {
  const { skill, options } = JSON.parse(line);
  const state = options?.key && { state: { name: skill, initial: {} } };
  const declared = defineSkill({ name: skill, description: `Does ${skill}`, ...state });
  console.log(await caller!.call(declared, 'an order', options).catch(() => 'failed'));
}
process.exit();
