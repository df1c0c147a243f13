/** An agent that routes tickets, with a planted flaw, and scripted LLMs that know only what their prompts say. */
import type { EvalCase } from '../../../apps/scores/index.ts';
import { readQuoted } from '../../harness/plausible-model.ts';

const teams = { invoice: 'Finance', password: 'Helpdesk', parcel: 'Logistics', pallet: 'Logistics' };
const rulePattern = /Tickets about the (\w+) go to (\w+)\./g;

/** Two of its four rules name the wrong team. */
export const flawedInstructions = [
  'Answer with the name of one team.',
  ...Object.entries({ ...teams, parcel: 'Sales', pallet: 'Legal' }).map(
    ([topic, team]) => `Tickets about the ${topic} go to ${team}.`,
  ),
].join('\n');

export function listTickets(count: number): EvalCase[] {
  return Array.from({ length: count }, (_, at) => {
    const [topic, team] = Object.entries(teams)[at % 4]!;
    const ask = `Ticket ${1_000 + at}: something is wrong with my ${topic}.`;
    return { ask, expect: [team], answers: [], avoid: [], facts: [], attach: [] };
  });
}

/** Follows the rules of its system prompt. */
export function route(system: string, ticket: string): string {
  return (
    [...system.matchAll(rulePattern)].find(([, topic]) => ticket.includes(`my ${topic}`))?.[2] ?? 'Nobody'
  );
}

/** Corrects each rule that a wrong case contradicts. */
export function repairRules(prompt: string): string {
  let instructions = /<instructions>\n([\s\S]*?)\n<\/instructions>/.exec(prompt)![1]!;
  for (const section of prompt.split(/^## /m).filter((text) => /^Case \d+: wrong/.test(text))) {
    const textOf = (wanted: string) => readQuoted(section).find(({ label }) => label === wanted)!.text;
    const team = /"(\w+)"/.exec(textOf('checks'))![1];
    instructions = instructions.replace(rulePattern, (rule, topic) =>
      textOf('question').includes(topic) ? `Tickets about the ${topic} go to ${team}.` : rule,
    );
  }
  return `Some rules in <instructions> name the wrong team.\n<instructions>\n${instructions}\n</instructions>`;
}
