/** Ranks what several sources report as changed. A rank says where to look first, and is no diagnosis. */
import { type SourceRecord, toTemplate } from '../../../protocol/sources/index.ts';
import type { SourceAnswer } from './ask-source.ts';

/** Each further finding of an owner adds this share of the one before it. */
const furtherShare = 0.3;

/**
 * Returns the owners that report a change, the most surprising first, each with its findings in that order. A change
 * that many owners report is probably an effect, so its score is divided among them. Equal sources on many machines count as one owner.
 */
export function rankChanges<Answer extends Pick<SourceAnswer, 'records' | 'placement'>>(
  answers: readonly Answer[],
): Answer[] {
  const kindOf = ({ text, change = '' }: SourceRecord) => `${change.split(':', 1)[0]} ${toTemplate(text)}`;
  const ownerCounts = new Map<string, number>();
  for (const peers of Map.groupBy(answers, (answer) => answer.placement?.peerKey ?? answer).values()) {
    for (const kind of new Set(peers.flatMap(({ records }) => records.map(kindOf)))) {
      ownerCounts.set(kind, (ownerCounts.get(kind) ?? 0) + 1);
    }
  }

  const weigh = ({ records }: Answer) =>
    records.reduce((sum, { score = 0 }, rank) => sum + score * furtherShare ** rank, 0);
  return answers
    .filter(({ records }) => records.length > 0)
    .map((answer) => ({
      ...answer,
      records: answer.records
        .map((record) => ({ ...record, score: (record.score ?? 1) / ownerCounts.get(kindOf(record))! }))
        .sort((a, b) => b.score - a.score),
    }))
    .sort((a, b) => weigh(b) - weigh(a));
}
