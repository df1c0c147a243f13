/** The history of a repository, as far as the share's rules allow. */
import type { SourceKind } from '../../source.ts';
import type { GitInput } from './git-input.ts';
import { listHistoryTables } from './history-tables.ts';
import { scanCode } from './scan-code.ts';
import { scanHistory } from './scan-history.ts';

export const gitKind: SourceKind<GitInput> = {
  needsConsent: true,
  listTables(input) {
    if (input.problem !== undefined) throw new Error(input.problem);
    return listHistoryTables(input);
  },
  async scan(input, scan) {
    if (input.problem !== undefined) throw new Error(input.problem);
    await scanCode(input, scan);
    await scanHistory(input, scan);
  },
};
