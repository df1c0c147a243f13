/**
 * Federated search over documents that stay with their owners (RAG without a central index).
 *
 * @example
 * const { passages } = await searchDocuments(agent, 'When can Acme cancel the contract?');
 * for (const passage of passages) console.log(citePassage(passage), passage.text);
 */

export { toExcerpt } from './answer-source-request.ts';
export { askOwner } from './ask-owner.ts';
export {
  type AttachmentReader,
  type Extracted,
  fileBytesMax,
  tooLargeReason,
  type UnreadFile,
} from './attachment-reader.ts';
export { addCitations } from './check/add-citations.ts';
export { type CitationFault, checkCitations, countUncited } from './check/check-citations.ts';
export { listCitations, replaceCitations } from './check/citations.ts';
export { commonFactors, hasRivalFigure } from './check/compare-facts.ts';
export { addMonths } from './check/derive-fact.ts';
export { findFacts } from './check/facts.ts';
export { findFalseQuotations } from './check/quotations.ts';
export { listOwnWords, measureShare } from './check/shared-words.ts';
export {
  admitReaders,
  checkLabel,
  type Labelled,
  readLabel,
  selectAdmitted,
} from './check-label.ts';
export { documentFit } from './compare-choices.ts';
export { declarations } from './declarations.ts';
export {
  accessColumns,
  describeAccess,
  describeRule,
  groupAccess,
  type SharedFolderAccess,
} from './describe-access.ts';
export {
  describeGaps,
  describeHeldBack,
  describeLimits,
  describeNotices,
  describePassage,
  describeSearch,
  describeUnanswered,
  describeUnsearched,
  hasRelevantPassage,
  isUnmatched,
  listLimits,
  listUnsearched,
  mergeLimits,
  notFound,
  quotePassage,
  searchToolDescription,
} from './describe-search.ts';
export {
  type AttachedFile,
  attachedAuthor,
  type DocumentTool,
  type DocumentToolContext,
  type DocumentToolResult,
  describeOpening,
  describeToolResult,
  documentTools,
  filterShape,
  labelOf,
  optional,
  toBriefed,
  toEvidence,
  tool,
  withFilter,
} from './document-tools.ts';
export {
  downloadDocument,
  type ListResult,
  listDocuments,
  type OwnerAccess,
  queryTable,
  readDocument,
} from './file-requests.ts';
export {
  chunkBytes,
  type DownloadRequest,
  type FileChunk,
  type ListedDocument,
  originalBytesMax,
  querySchema,
  type ReadRequest,
  readSchema,
  type TableResult,
  tableName,
} from './file-schemas.ts';
export { findLinks, type LinksResult } from './find-links.ts';
export { excludesRequester, findOwners } from './find-owners.ts';
export { findReferences, type Naming } from './find-references.ts';
export { describeHostedFault, notInJob, passGate, recordAccess } from './gate.ts';
export { unescapeHostRanges } from './host-ranges.ts';
export { findLaterVersions, isSameFile } from './later-versions.ts';
export { type LinkGraph, linkedFilesMax } from './link-graph.ts';
export { mergeCopies } from './merge-copies.ts';
export { type AnswerBasis, correctAnswer, readAnswerBasis } from './notes/correct-answer.ts';
export { keepFinding, recallFindings } from './notes/findings.ts';
export { keepNotes } from './notes/keep-notes.ts';
export type { Note } from './notes/note.ts';
export { correctionPrefix, digestText, withdrawnNotice } from './notes/note.ts';
export { listNotes, type NotesResult, publishGap, removeNote } from './notes/send-notes.ts';
export { candidatesMax, isOwnerReply, serveDocuments } from './owner-protocol.ts';
export {
  citePassage,
  copiesMax,
  type DocumentAccess,
  type DocumentChoice,
  type DocumentSource,
  type Excerpt,
  goodScore,
  isOpenSource,
  type Lead,
  leadNamesMax,
  nameCharsMax,
  noticesMax,
  openingCharsMax,
  type Passage,
  partialSearchScoreMin,
  passagesPart,
  type RecordScope,
  type ReferredDocument,
  relevantScoreMin,
  type ScoredExcerpt,
  type SourceSearchInit,
  titleBonus,
} from './passage.ts';
export { hasOwnPermissions, listPrivateOwners } from './private-owners.ts';
export {
  type ListedSource,
  narrowDirectory,
  type Placement,
  readDirectory,
} from './read-directory.ts';
export {
  describeListGap,
  listOwners,
  type SearchInit,
  type SearchResult,
  searchDocuments,
} from './search-documents.ts';
export { type DocumentFilter, isOwnerNamed, matchesFilter } from './search-filter.ts';
export { findTitlesIn, selectEvidence, toWords } from './select-evidence.ts';
export { identifyRequester, readSource, refreshSource } from './source-rules.ts';
export { describeUnreadReferences, withNamings } from './unread-references.ts';
export { watchAudience } from './watch-audience.ts';
