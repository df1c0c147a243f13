/** Question aliases that the user declared with `--same-as`. Each expires after 30 days without use. */
import { hash } from 'node:crypto';
import { AmpError } from '../../protocol/errors.ts';
import { note } from '../terminal/screen.ts';
import { openAnswerFiles } from './answer-files.ts';

const bucket = 'wording-1';

/** Returns the question that this one is an alias of, if any. `fresh` deletes the alias. @throws AmpError AMP-1502 */
export function chooseWording(
  question: string,
  { sameAs, fresh }: { readonly sameAs?: string; readonly fresh?: boolean },
): string | undefined {
  if (sameAs?.trim() === '') {
    throw new AmpError('AMP-1502', '--same-as needs the earlier question, in quotes.');
  }
  const store = openAnswerFiles();
  const key = hash('sha256', question);
  const kept = store.load(bucket, key);
  let other: string | undefined = sameAs?.trim();
  if (fresh !== true && kept !== undefined) other ??= JSON.parse(kept);
  if (other === undefined) {
    if (kept !== undefined) store.save(bucket, key, null);
    return undefined;
  }
  store.save(bucket, key, JSON.stringify(other));
  note(
    `Using the earlier question "${other}" because of --same-as. Add --fresh to treat the two questions as different again.`,
  );
  return other;
}
