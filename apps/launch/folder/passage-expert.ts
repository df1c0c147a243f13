/** Answers `ask` with cited passages. The requester takes this offer only when no LLM agent bids. A private folder makes no offer, because other members would read its passages. */

import type { Agent } from '../../../client/connection/index.ts';
import {
  citePassage,
  type DocumentSource,
  describeLimits,
  isOpenSource,
  passagesPart,
  quotePassage,
  recordAccess,
  selectEvidence,
} from '../../documents/client/index.ts';
import type { Expert } from '../../jobs/job/index.ts';

export function createPassageExpert({ did, name }: Agent, source: DocumentSource): Expert {
  const part = { id: `${passagesPart}${did.slice(-8)}`, text: 'Passages' };
  const find = async (query: string) =>
    source.share === 'passages' && isOpenSource(source)
      ? selectEvidence(await source.search(query.slice(0, 2_000)), query)
      : [];
  return {
    async judge({ query, files }) {
      const hits = files.length > 0 ? [] : await find(query);
      const [best] = hits;
      return best && { confidence: best.score, offer: 'Passages from its documents', provides: [part] };
    },
    async contribute({ view, mine }) {
      if (mine.length > 0) return [];
      const owner = { agent: did, name, count: source.pendingCount?.() ?? 0 };
      const pendingBy = owner.count > 0 || source.isEmbedding?.() ? [owner] : [];
      const found = await find(view.goal);
      recordAccess(
        source,
        { requester: { agent: view.asker ?? '', groups: [] } },
        { action: 'answer', by: name },
        found,
      );
      const quoted = found.map((passage) => quotePassage(passage.text, citePassage({ ...passage, name })));
      const limits = describeLimits({ unanswered: [], unreadBy: [], pendingBy });
      const content = [quoted.join('\n\n') || 'Nothing relevant was found.', ...limits].join('\n\n');
      return [{ type: 'proposal', content, meets: [part.id] }];
    },
  };
}
