/**
 * A supervisor assigns the parts of a goal, reviews the results and writes the final answer. A member may lead a
 * sub-team.
 */
import type { Did } from '../../../protocol/brand.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import type { FlowStep } from '../definition/flow-fields.ts';
import { fillIn } from '../definition/placeholders.ts';
import type { FlowMember } from '../definition/step-references.ts';
import { type FlowTask, giveTask, phraseTask } from '../running/give-task.ts';
import { allEnded, type StepRun, stepFailure } from '../running/run-context.ts';
import { bareStart, describeMembers, readNamedLines } from './answer-forms.ts';

type Assigned = Pick<FlowTask<unknown>, 'part' | 'text' | 'given'>;

export function runSuperviseStep(run: StepRun, step: FlowStep<'supervise'>) {
  async function assign(
    { team, ...member }: FlowMember,
    task: Assigned,
  ): Promise<{ output: unknown; author: Did }> {
    const who = fillIn(member.who, run.scope);
    if (team === undefined) {
      const { value, from } = await giveTask(run, { ...task, who, read: (output) => output });
      return { output: value, author: from };
    }
    const names = Object.keys(team);
    const form = `a line "name: task" for each of ${names.join(', ')} who is to work now`;
    const results = new Map<string, unknown>();
    for (let round = 0; ; round++) {
      const part = `${task.part}.${round}`;
      const soFar = round === 0 ? {} : { results: Object.fromEntries(results) };
      const { value, from } = await giveTask(run, {
        who,
        part,
        text: task.text,
        given: { ...task.given, team: describeMembers(team), ...soFar },
        answer:
          round === 0
            ? `You lead the team. Write ${form}.`
            : `Review the results. If they suffice, write DONE: and the whole answer. Else write ${form}.`,
        read(output) {
          const lines = readNamedLines(output, names);
          return (
            /^done\s*[:\n]\s*(.+)/is.exec(bareStart(output))?.[1] ?? (lines.size > 0 ? lines : undefined)
          );
        },
      });
      if (typeof value === 'string') return { output: value, author: from };
      if (round === step.rounds) {
        throw stepFailure(
          `After the last round (${round}), the supervisor still requests: ${oneLine([...value.values()].join('; '), 500)}`,
        );
      }
      const given = { ...task.given, goal: task.text, ...soFar };
      const made = await allEnded(
        [...value].map(([name, text]) => assign(team[name]!, { part: `${part}.${name}`, text, given })),
      );
      for (const [at, name] of [...value.keys()].entries()) results.set(name, made[at]!.output);
    }
  }
  return assign(step, { part: 'lead', ...phraseTask(run, step.supervise) });
}
