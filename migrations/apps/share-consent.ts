/** Gives a share of release 0.8.0 or earlier its stored consent, so that an upgrade shares nothing new. */

import { formatLevels } from '../../apps/sources/consent/formats.ts';
import type { Commit } from '../../apps/sources/kinds/git/read-history.ts';

/** Only a setting that 0.8.0 introduced shows that a share was added with that release or a later one. */
export function inferFormats(settings: { readonly include?: readonly string[] | undefined }): number {
  const fields = ['isFile', 'unmask', 'tables', 'zone', 'timeFormats', 'isFromProfile'];
  const hasNewSetting =
    Object.entries(settings).some(([field, value]) => value && fields.includes(field)) ||
    settings.include?.some((inclusion) =>
      ['queries', 'journal', 'links', 'repositories'].includes(inclusion),
    );
  return hasNewSetting ? formatLevels.wholeHistory : formatLevels.first;
}

/** Describes the history that `selectFirstFormat` leaves out. */
export const laterHistory = 'merges, old commits and renamed files in git history';

/** The commits that a share's stored consent of 0.7.0 covers: among the newest 2,000, those with changes of their own. */
export function selectFirstFormat(all: readonly Commit[]): readonly Commit[] {
  return all.slice(0, 2_000).filter(({ parents, changes }) => parents.length < 2 && changes.length > 0);
}
