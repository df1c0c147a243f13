/** Tells an owner what a share leaves out, and how to share it after all. */
import type { Withheld } from '../../masking/withheld.ts';

const nameIt = " --exclude '!PATH' shares it.";
const advice: Partial<Record<Withheld['rule'], string>> = {
  'private-folder': ' Only `ampmesh access set --open` ends that.',
  'private-copy': nameIt,
  'secret-name': nameIt,
  excluded: nameIt,
};
const linesPerReasonMax = 10;

/** Each line completes a sentence that starts with the share's name. */
export function describeWithheld(withheld: readonly Withheld[]): readonly string[] {
  return [...Map.groupBy(withheld, ({ reason }) => reason).values()].flatMap((group) => {
    const lines = group
      .slice(0, linesPerReasonMax)
      .map(({ path, rule, reason }) => `leaves out ${path}, which ${reason}.${advice[rule] ?? ''}`);
    const moreCount = group.length - lines.length;
    return moreCount === 0 ? lines : [...lines, `leaves out ${moreCount} more for the same reason.`];
  });
}
