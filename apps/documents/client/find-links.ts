/** Collects the link graphs of the owners that share passages with an agent. */
import type { Agent } from '../../../client/connection/index.ts';
import type { Did } from '../../../protocol/brand.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { askOwner } from './ask-owner.ts';
import type { LinkGraph } from './link-graph.ts';
import { nameCharsMax, passagesMax } from './passage.ts';
import { listGaps, listOwners, type SearchInit, type SearchResult } from './search-documents.ts';

export interface LinksResult {
  readonly graphs: readonly { readonly agent: Did; readonly name: string; readonly links: LinkGraph }[];
  /** Owners that gave no graph. */
  readonly unanswered: SearchResult['unanswered'];
}

/**
 * With `text`, each owner returns the names that contain it, and then the other names in their files. Without, it
 * returns the names that link the most files. `limit` counts the names of each owner.
 * @throws AmpError AMP-1502 for an overlong text, an invalid limit or an unknown owner
 */
export async function findLinks(
  agent: Agent,
  text = '',
  init: Pick<SearchInit, 'owners' | 'limit' | 'timeoutMs' | 'signal'> = {},
): Promise<LinksResult> {
  const { limit = 20, timeoutMs = 5_000, signal } = init;
  if (text.length > nameCharsMax) {
    throw new AmpError('AMP-1502', `A name has at most ${nameCharsMax} characters.`);
  }
  if (!Number.isInteger(limit) || limit < 1 || limit > passagesMax) {
    throw new AmpError('AMP-1502', `An owner returns 1 to ${passagesMax} names.`);
  }
  const { owners, offline } = await listOwners(agent, text.trim() || 'documents', init);
  const replies = await Promise.all(
    owners.map(async ({ agent: owner }) => {
      const reply = await askOwner(agent, owner, { text, limit, wantsLinks: true }, { timeoutMs, signal });
      if (typeof reply === 'string' || reply.links !== undefined) return [owner, reply] as const;
      return [owner, reply.isWithheld ? 'it shares only answers' : 'it keeps no link graph'] as const;
    }),
  );
  const { unanswered } = await listGaps(agent, new Map<Did, (typeof replies)[number][1]>(replies));
  return {
    graphs: replies.flatMap(([owner, reply]) =>
      typeof reply === 'string' ? [] : [{ agent: owner, name: reply.name, links: reply.links! }],
    ),
    unanswered: [...unanswered, ...offline],
  };
}
