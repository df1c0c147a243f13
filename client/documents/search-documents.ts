/** Federated search: asks the most promising owners first, and more of them while the results are weak. */
import type { Did } from '../../protocol/brand.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { Agent } from '../connection/index.ts';
import { findOwners } from './find-owners.ts';
import { queryCharsMax, searchOwner } from './owner-protocol.ts';
import { type Passage, passagesMax } from './passage.ts';

export interface SearchInit {
  /** Passages to return, at most 50. @default 10 */
  readonly limit?: number | undefined;
  /** Ask every owner, whatever its summary says. @default false */
  readonly all?: boolean | undefined;
  /** How long to wait for each owner. @default 5,000 */
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface SearchResult {
  /** The best first. */
  readonly passages: readonly Passage[];
  /** The number of owners that were contacted. */
  readonly asked: number;
  /** The number of owners that are online. */
  readonly owners: number;
  /** Owners that were contacted and gave no result. */
  readonly unanswered: readonly { readonly agent: Did; readonly name: string; readonly reason: string }[];
  /** Owners that share answers only, with the score of their best passage. */
  readonly answersOnly: readonly { readonly agent: Did; readonly name: string; readonly score: number }[];
}

/** A passage with this score ends the search. */
const goodScore = 0.6;

/**
 * Searches the documents of all other agents. No LLM is involved.
 * @throws AmpError AMP-1502 for an empty or overlong query
 */
export async function searchDocuments(
  agent: Agent,
  text: string,
  init: SearchInit = {},
): Promise<SearchResult> {
  const { limit = 10, timeoutMs = 5_000, signal } = init;
  if (text.trim() === '' || text.length > queryCharsMax)
    throw new AmpError('AMP-1502', `A search needs a text of 1 to ${queryCharsMax} characters.`);
  if (!Number.isInteger(limit) || limit < 1 || limit > passagesMax)
    throw new AmpError('AMP-1502', `A search returns 1 to ${passagesMax} passages.`);
  const owners = await findOwners(agent, text);
  const passages: Passage[] = [];
  const unanswered: SearchResult['unanswered'][number][] = [];
  const answersOnly: SearchResult['answersOnly'][number][] = [];
  let asked = 0;
  while (asked < owners.length && (init.all === true || !passages.some(({ score }) => score >= goodScore))) {
    const round = owners.slice(asked, 2 * asked + 2);
    asked += round.length;
    await Promise.all(
      round.map(async ({ agent: owner }) => {
        const reply = await searchOwner(agent, owner, { text, limit }, { timeoutMs, signal });
        if (typeof reply === 'string') {
          const [known] = await agent.listAgents([owner]);
          unanswered.push({ agent: owner, name: known?.name ?? owner, reason: reply });
        } else if (reply.isWithheld === true)
          answersOnly.push({ agent: owner, name: reply.name, score: reply.score });
        else passages.push(...reply.passages.map((one) => ({ agent: owner, name: reply.name, ...one })));
      }),
    );
  }
  passages.sort((a, b) => b.score - a.score);
  return { passages: passages.slice(0, limit), asked, owners: owners.length, unanswered, answersOnly };
}
