/**
 * What a scripted persona says to a question: its `system` tells whether it is "in favour", "against" or "undecided", and
 * the prompt lists what others say, `- yes: …` or `- no: …`. Who is undecided goes with the others; the others need four
 * of a different mind.
 */
import type { ScriptedPrompt } from './plausible-model.ts';

export function debate({ system, text }: ScriptedPrompt): string {
  const count = (side: string) => text.match(new RegExp(`^- ${side}:`, 'gim'))?.length ?? 0;
  const lead = count('yes') - count('no');
  const view = system.includes('in favour') ? 1 : system.includes('against') ? -1 : 0;
  // Nobody spoke yet: the undecided split by the length of their names.
  const agentLoop = view * 3 + lead || (system.length % 2 === 0 ? 1 : -1);
  return `${agentLoop > 0 ? 'yes' : 'no'}: ${system.split(': ')[1] ?? 'I think so.'}`;
}
