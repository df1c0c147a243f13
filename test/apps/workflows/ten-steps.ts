/** A flow of ten steps that each change the world, and what must hold of it whatever is killed. */
import type { FlowShown, WrittenFlow } from '../../../client.ts';

/** Of each step, those before it: a chain that forks twice. */
const order = [[], [0], [1], [1], [2, 3], [4], [5], [5], [6, 7], [8]];
export const domains = ['Books flights', 'Bakes bread', 'Paints walls'] as const;

export const tenSteps: WrittenFlow = {
  steps: Object.fromEntries(
    order.map((before, at) => [
      `s${at}`,
      {
        ask: `do ${at}`,
        who: domains[at % 3]!,
        after: before.map((earlier) => `s${earlier}`),
        undo: `undo ${at}`,
      },
    ]),
  ),
};

/** `actions` is what the workers themselves began, in order; each answers with its place in that list. The step `failing` threw. */
export function findFaults(
  { end, entries, steps, reason }: FlowShown,
  actions: readonly string[],
  failing: number | undefined,
): readonly string[] {
  const faults = actions
    .filter((action, at) => actions.indexOf(action) !== at)
    .map((action) => `${action} happened twice`);
  const check = (holds: boolean, fault: string) => holds || faults.push(fault);
  check(
    failing === undefined ? end === 'complete' : end === 'failed' && reason!.startsWith(`s${failing}:`),
    `it ended ${end}: ${reason}`,
  );
  for (const [at, before] of order.entries()) {
    const doneAt = actions.indexOf(`do ${at}`);
    const undoneAt = actions.indexOf(`undo ${at}`);
    const isDone = doneAt >= 0 && at !== failing;
    const isToUndo = isDone && failing !== undefined;
    const countAccepted = (part: string) =>
      entries.filter(({ type, key }) => type === 'answered' && key.startsWith(`s${at}/${part}`)).length;
    check(isDone || failing !== undefined, `s${at} was not done`);
    check(
      countAccepted('do') === Number(isDone) && (!isDone || steps[at]!.output === `${doneAt}`),
      `s${at} was not accepted once`,
    );
    check(
      undoneAt >= 0 === isToUndo && countAccepted('undo') === Number(isToUndo),
      `s${at} was not undone once`,
    );
    for (const earlier of doneAt < 0 ? [] : before) {
      check(
        actions.slice(0, doneAt).includes(`do ${earlier}`) && earlier !== failing,
        `s${at} began without s${earlier}`,
      );
      check(
        !isToUndo || actions.indexOf(`undo ${earlier}`) > undoneAt,
        `s${earlier} was undone before s${at}`,
      );
    }
  }
  return faults;
}
