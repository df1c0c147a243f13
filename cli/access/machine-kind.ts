/** A machine joins as the kind that its inviter names, and never as trusted by default. */
import { AmpError } from '../../protocol/errors.ts';
import { mayAsk } from '../service/review-share.ts';
import { askLine } from '../terminal/confirm.ts';

const kinds = {
  person: "a colleague's machine, which uses only what is shared with that person",
  'serve-only': 'a server that only answers from its own sources',
  trusted: "a machine of your own, which may store, read, delete and approve everybody's work",
} as const;
type MachineKind = keyof typeof kinds;

/** Asks in a terminal. @throws AmpError AMP-1502 in a script, and for any other answer */
export async function askForKind<Kind extends MachineKind>(
  choices: readonly Kind[],
  flags: { readonly json?: boolean | undefined },
): Promise<Kind> {
  const list = choices.map((kind) => `  ${kind}: ${kinds[kind]}`).join('\n');
  const answer = mayAsk(flags) ? await askLine(`Which kind of machine joins?\n${list}`) : '';
  const chosen = choices.find((kind) => kind === answer.replace(/^--/, ''));
  if (chosen !== undefined) return chosen;

  const todo = choices
    .map((kind) => `--${kind}${kind === 'person' ? ' NAME' : ''} for ${kinds[kind]}`)
    .join('; or ');
  throw new AmpError('AMP-1502', 'Name the kind of machine that joins.', {}, undefined, `Give ${todo}.`);
}
