/** Reports the documents that name a source but were not read. Words alone cannot show whether one of them amends it. */
import { countOf } from '../../../protocol/formatting/count-of.ts';
import type { Evidence } from '../../../protocol/job/messages.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import type { Naming } from './find-references.ts';
import { isSameFile } from './later-versions.ts';

const namesShownMax = 8;

/** Gives each source the files that name it. A private file is listed only beside a source of the same owner. */
export function withNamings(sources: readonly Evidence[], namings: readonly Naming[]): Evidence[] {
  return sources.map((source) => {
    const namedBy = namings
      .filter(({ named }) => named.agent === source.owner && named.file === source.file)
      .filter(({ by }) => !by.isRestricted || by.agent === source.owner)
      .map(({ by }) => ({ owner: by.agent, file: by.file }));
    return namedBy.length === 0 ? source : { ...source, namedBy };
  });
}

/** One sentence for each file of `cited` that is named by files outside `seen`. Owners return only their best files. */
export function describeUnreadReferences(cited: readonly Evidence[], seen: readonly Evidence[]): string[] {
  const sentences = cited.flatMap((source) => {
    const namedBy = seen.find((passage) => passage.namedBy && isSameFile(passage, source))?.namedBy ?? [];
    const unread = namedBy.filter(
      ({ owner, file }) => !seen.some((passage) => passage.owner === owner && passage.file === file),
    );
    if (unread.length === 0) return [];

    const names = unread.slice(0, namesShownMax).map(({ file }) => oneLine(file, 90));
    const rest = unread.length > names.length ? ', …' : '';
    return `${oneLine(source.file ?? '', 150)} is named in at least ${countOf(unread.length, 'unread document')}: ${names.join(', ')}${rest}`;
  });
  return [...new Set(sentences)];
}
