/** Finds the documents that a reader should see beside an answer's sources, although the LLM did not cite them. */
import { correctionPrefix, findLaterVersions, isSameFile } from '../../../apps/documents/client/index.ts';
import type { JobView } from '../../../protocol/job/job-view.ts';
import type { Evidence } from '../../../protocol/job/messages.ts';
import type { RelatedSource } from '../browser/chat-types.ts';

const relatedMax = 4;

const isCorrection = ({ version }: Evidence) => version?.startsWith(correctionPrefix) === true;

/** Only passages that the question's search found are considered. */
export function listRelated({ team }: JobView, sources: readonly Evidence[]): readonly RelatedSource[] {
  const allEvidence = [...sources, ...(team?.passages ?? []), ...(team?.research?.passages ?? [])];
  // A file that only names another may not be newer, so the answer's notes say what is known about it.
  const pairs = findLaterVersions(allEvidence).filter(({ isReference }) => !isReference);
  const listLater = (document: Evidence, number: number) =>
    pairs
      .filter(({ earlier }) => isSameFile(allEvidence[earlier]!, document))
      .map(({ later }) => allEvidence[later]!)
      .map(
        (source): RelatedSource => ({
          source,
          number,
          relation: isCorrection(source) ? 'correction' : 'newer',
        }),
      );
  const related = sources.flatMap((cited, at): RelatedSource[] => {
    if (!isCorrection(cited)) return listLater(cited, at + 1);
    const source = allEvidence.find(
      (passage) =>
        passage.owner === cited.owner &&
        !isCorrection(passage) &&
        passage.file &&
        cited.context?.includes(passage.file),
    );
    return source ? [{ source, number: at + 1, relation: 'corrected' }, ...listLater(source, at + 1)] : [];
  });
  return related
    .filter(({ source }) => !sources.some((cited) => isSameFile(cited, source)))
    .filter(({ source }, at, all) => at === all.findIndex((relatedSource) => relatedSource.source === source))
    .slice(0, relatedMax);
}
