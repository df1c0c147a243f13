/** The first member gets the task; each either answers it or hands it to another, who sees only what is meant for it. */
import type { Did } from '../../../protocol/brand.ts';
import { findPathFault, handoffsMax } from '../../../protocol/handoff/index.ts';
import type { FlowStep } from '../definition/flow-fields.ts';
import { fillIn } from '../definition/placeholders.ts';
import { giveTask, phraseTask } from '../running/give-task.ts';
import { type StepRun, stepFailure } from '../running/run-context.ts';
import { bareStart, describeMembers, readOption } from './answer-forms.ts';

export async function runHandoffStep(run: StepRun, { handoff, among }: FlowStep<'handoff'>) {
  // The handoff path holds member names instead of DIDs, because one agent may fill two roles.
  const names = Object.keys(among) as Did[];
  const path = names.slice(0, 1);
  let handed = {};
  for (;;) {
    const name = path.at(-1)!;
    const { who, sees } = among[name]!;
    const own = sees === undefined ? run : { ...run, files: [], terms: { ...run.terms, with: sees } };
    const { text, given } = phraseTask(own, handoff);
    const open = names.filter((other) => findPathFault(path, other) === undefined);
    const { value, from } = await giveTask(own, {
      part: `hold.${path.length}`,
      who: fillIn(who, run.scope),
      text,
      given: { ...given, ...handed, members: describeMembers(among) },
      answer: `Your answer, as ${name}.${open.length === 0 ? '' : ` If it is a matter for one of ${open.join(', ')}, write only HANDOFF name: and what they must know.`}`,
      read(output) {
        const rest = /^handoff:? +(?:to )?(.*)/is.exec(bareStart(output))?.[1];
        if (rest === undefined) return { output };
        const to = names.find((name) => name === readOption(rest, names));
        return to && { to, note: rest.slice(to.length).replace(/^[:\s]+/, '') };
      },
    });
    if (value.to === undefined) return { output: value.output, author: from, reason: path.join(' → ') };
    path.push(value.to);
    if (!open.includes(value.to)) {
      const why = path.length > handoffsMax + 1 ? `exceed the limit of ${handoffsMax}` : 'form a cycle';
      throw stepFailure(`The handoffs ${why}: ${path.join(' → ')}.`);
    }
    handed = { handed: { by: name, note: value.note } };
  }
}
