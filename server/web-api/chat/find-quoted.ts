/** The sources of an answer that no LLM wrote. */
import {
  citePassage,
  passagesPart,
  quotePassage,
  searchDocuments,
  toEvidence,
} from '../../../apps/documents/client/index.ts';
import type { JobFacts } from '../../../apps/jobs/answer/index.ts';
import type { Agent } from '../../../client/connection/index.ts';
import type { ChatTurn } from '../browser/chat-types.ts';

/**
 * Without an LLM, owners answer with quoted passages. The passages' places are looked up, so that the user can open
 * them.
 */
export async function findQuoted(
  agent: Agent,
  { question, folders }: ChatTurn,
  { contributions, view }: JobFacts,
) {
  const quoted = contributions
    .filter(({ meets }) => meets[0]?.startsWith(passagesPart))
    .map(({ content }) => content);
  if (quoted.length === 0) return [];
  const { passages } = await searchDocuments(agent, question.slice(0, 2_000), {
    owners: folders,
    limit: 50,
    all: true,
    skipsRecords: true,
  });
  const facts = view.team?.facts ?? [];
  const others = passages
    .filter(({ text }) => !facts.some((fact) => fact.text === text))
    .filter((passage) => quoted.join().includes(quotePassage(passage.text, citePassage(passage))))
    .map(toEvidence);
  return [...facts, ...others];
}
