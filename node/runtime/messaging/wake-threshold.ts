/**
 * A request of two telling words is near everybody who uses one of them in whatever sense: "profile this table" is near
 * the maker of web pages with tables. So where somebody in the mesh fits it far better, the node's threshold rises.
 */
import { countTellingWords, wordsSpace } from '../../../discovery/embed/index.ts';
import type { Did } from '../../../protocol/brand.ts';
import type { CapabilityService } from '../discovery/index.ts';

/** One word of two gives a similarity of 1/√2 of that of both. */
const shareOfBest = Math.SQRT1_2;

/** At most twice `threshold`: nobody silences a good fit by announcing a better one. */
export function chooseWakeThreshold(
  capabilities: Pick<CapabilityService, 'search' | 'vectors'>,
  { query, from }: { readonly query: string; readonly from: string },
  threshold: number,
): number {
  if (capabilities.vectors.space !== wordsSpace || countTellingWords(query) !== 2) return threshold;
  const { skills } = capabilities.search({ text: query, limit: 1, filter: { without: [from] } }, from as Did);
  const best = skills[0]?.hits[0]?.factors.similarity ?? 0;
  return Math.min(2 * threshold, Math.max(threshold, best * shareOfBest));
}
