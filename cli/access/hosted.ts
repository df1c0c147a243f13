/** `ampmesh access hosted`: admits hosted models and assistants once, for all private sources. */
import type { AccessFacts } from '../../node/access/access-facts.ts';
import type { PeopleChanged } from '../../node/operator/people-admin.ts';
import { callAsOperator, type OperatorFlags, printUnheard } from '../connect/operator-calls.ts';
import { resolveMachines } from '../flags/check-names.ts';
import { json, print } from '../terminal/screen.ts';

export async function admitHosted(
  given: readonly string[],
  flags: OperatorFlags & { readonly undo?: boolean },
): Promise<void> {
  let changed: PeopleChanged | undefined;
  if (given.length > 0) {
    const names = (await resolveMachines(given.join(), flags))!.split(',');
    changed = await callAsOperator<PeopleChanged>(flags, 'POST /people', {
      change: 'hosted',
      names,
      isAdmitted: flags.undo !== true,
    });
  }

  const { hosted = [] } = await callAsOperator<AccessFacts>(flags, 'GET /access');
  if (flags.json === true) return print(json({ hosted, ...changed }));
  print(
    hosted.length === 0
      ? 'No hosted model or assistant is admitted.'
      : `The hosted models and assistants of ${hosted.join(', ')} may read private sources for their audiences, unless a share forbids it.`,
  );
  if (changed !== undefined) printUnheard(changed.unheard);
}
