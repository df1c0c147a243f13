/** Refuses the options of a vote that could not come back unchanged. */
import { AmpError } from '../../protocol/errors.ts';

/** Signing would mend half a character, and the outcome would then equal none of the options. @throws AmpError AMP-1001 */
export function checkVoteOptions(options: readonly string[]): void {
  const at = [...options].findIndex((option) => !String(option).isWellFormed());
  if (at < 0) return;

  const path = `options[${at}]`;
  const what = `\`${path}\` holds half a character, such as an emoji that \`slice\` has cut.`;
  throw new AmpError('AMP-1001', what, { path }, undefined, 'Mend it with `toWellFormed()`.');
}
