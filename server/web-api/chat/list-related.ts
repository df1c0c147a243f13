/** Finds the documents that a reader should see beside an answer's sources, although the LLM did not cite them. */
import { correctionPrefix } from '../../../client/documents/index.ts';
import type { JobView } from '../../../protocol/job/job-view.ts';
import type { Evidence } from '../../../protocol/job/messages.ts';
import type { RelatedSource } from '../../../web/chat-types.ts';

const relatedMax = 4;

const dateOf = ({ context = '' }: Evidence) => /\d{4}-\d\d-\d\d$/.exec(context.split('; the same')[0]!)?.[0];
/** Editions of one document commonly differ only in a year or a version number. */
const stemOf = ({ file = '' }: Evidence) => file.replace(/\.\w+$/, '').replaceAll(/[\d\s._-]+/g, '');

/** Only passages that the question's search found are considered. */
export function listRelated({ team }: JobView, sources: readonly Evidence[]): readonly RelatedSource[] {
  const isCited = (one: Evidence) =>
    sources.some(({ owner, file }) => owner === one.owner && file === one.file);
  const found = [...(team?.passages ?? []), ...(team?.research?.passages ?? [])].filter(
    (one) => one.file !== undefined && !one.version?.startsWith(correctionPrefix),
  );
  const related = sources.flatMap((cited, at): RelatedSource[] => {
    const own = found.filter(({ owner }) => owner === cited.owner);
    if (cited.version?.startsWith(correctionPrefix)) {
      const source = own.find((one) => !isCited(one) && cited.context?.includes(one.file!));
      return source ? [{ source, number: at + 1, relation: 'corrected' }] : [];
    }
    const source = own
      .filter((one) => stemOf(one) === stemOf(cited) && dateOf(one)! > dateOf(cited)!)
      .sort((a, b) => dateOf(b)!.localeCompare(dateOf(a)!))[0];
    return source && !isCited(source) ? [{ source, number: at + 1, relation: 'newer' }] : [];
  });
  return related
    .filter(({ source }, at) => at === related.findIndex((one) => one.source === source))
    .slice(0, relatedMax);
}
