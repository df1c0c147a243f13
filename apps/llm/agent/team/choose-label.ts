/** A voter's choice among fixed labels. */
import { labelForm } from '../answers.ts';
import type { Block } from '../prompt.ts';
import { type Member, teamOf, think } from './member.ts';
import { userWords } from './prompts.ts';

/** The prompt block of one line. It omits the file name and line number, which a trial's case does not have. */
export const describeLine = (text: string): Block => ({ label: 'the item', text });

/** Has the LLM choose one of the job's fixed labels. */
export async function chooseLabel(member: Member, step: string, material: readonly Block[]): Promise<string> {
  const { options = [], isTrial } = teamOf(member);
  const request = userWords(member);
  const blocks = [
    ...material.flatMap((block) => (isTrial && block === request ? splitCase(request) : [block])),
    { label: 'its options', text: options.join('\n') },
    'Choose exactly one option.',
  ];
  return think(member, member.job.signal, (context) =>
    member.loop.fill(labelForm(options), { step, blocks }, context),
  );
}

/**
 * A labelled case is a question, a blank line and an item. It gets the prompt of such an item, because a small LLM's
 * accuracy depends on the layout, and the confidence of a label rests on the trial.
 */
function splitCase(request: string): readonly Block[] {
  const at = request.indexOf('\n\n');
  return at < 0 ? [request] : [request.slice(0, at), describeLine(request.slice(at + 2))];
}
