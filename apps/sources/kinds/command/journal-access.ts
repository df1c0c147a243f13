/** journalctl succeeds also for an account that may read only its own entries. Only a hint on stderr tells. */
import { spawnSync } from 'node:child_process';
import { basename } from 'node:path';

const hint = /not seeing messages from|due to insufficient permissions/;
const probeMs = 5_000;

export const partialJournal =
  'Its account may not read the whole journal. Its owner can add that account to the group adm.';

export const isPartialJournal = (stderr: string) => hint.test(stderr);

/** Whether this command would print only a part of the journal. */
export function lacksJournalAccess([program = '', ...words]: readonly string[]): boolean {
  if (basename(program) !== 'journalctl' || words.includes('--user')) return false;
  const { stderr } = spawnSync(program, ['--no-pager', '--lines=0'], { encoding: 'utf8', timeout: probeMs });
  return isPartialJournal(stderr ?? '');
}
