/**
 * A scripted persona's reply. Its `system` prompt makes it "in favour", "against" or "undecided", and the prompt lists
 * others' views as `- yes: …` or `- no: …`. An undecided persona follows the majority. The others switch at a lead of
 * four.
 */
import type { ScriptedPrompt } from '../../harness/plausible-model.ts';

export function debate({ system, text }: ScriptedPrompt): string {
  const count = (side: string) => text.match(new RegExp(`^- ${side}:`, 'gim'))?.length ?? 0;
  const lead = count('yes') - count('no');
  let view = 0;
  if (system.includes('in favour')) view = 1;
  else if (system.includes('against')) view = -1;

  // Without a majority, the undecided split by the length of their system prompt.
  const agentLoop = view * 3 + lead || (system.length % 2 === 0 ? 1 : -1);
  return `${agentLoop > 0 ? 'yes' : 'no'}: ${system.split(': ')[1] ?? 'I think so.'}`;
}
