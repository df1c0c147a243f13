/**
 * Federated search over documents that stay with their owners (RAG without a central index).
 *
 * @example
 * const { passages } = await searchDocuments(agent, 'When can Acme cancel the contract?');
 * for (const passage of passages) console.log(citePassage(passage), passage.text);
 */
export {
  type AttachmentReader,
  type Extracted,
  fileBytesMax,
  tooLargeReason,
  type UnreadFile,
} from './attachment-reader.ts';
export {
  describeGaps,
  describeSearch,
  hasRelevantPassage,
  notFound,
  quotePassage,
  searchToolDescription,
} from './describe-search.ts';
export { findOwners } from './find-owners.ts';
export { serveDocuments } from './owner-protocol.ts';
export {
  citePassage,
  type DocumentSource,
  type Excerpt,
  mayUseDocuments,
  type Passage,
  partialSearchScoreMin,
  passagesPart,
  relevantScoreMin,
  type ScoredExcerpt,
  titleBonus,
} from './passage.ts';
export { findFalseQuotations } from './quotations.ts';
export { type SearchInit, type SearchResult, searchDocuments } from './search-documents.ts';
export { findTitlesIn, selectEvidence } from './select-evidence.ts';
