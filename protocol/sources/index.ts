/**
 * The contract of a source: anything that holds facts and answers without an LLM, such as a folder, a log or a database.
 *
 * @example
 * const request: SourceRequest = { kind: 'lookup', identifiers: findIdentifiers('Order ord-7731 is stuck') };
 */
export {
  identifiersMax,
  isSourceRequest,
  isSourceSkill,
  rareHitsMax,
  recordCharsMax,
  recordsMax,
  recordsTag,
  type SourceRecord,
  type SourceReply,
  type SourceRequest,
  sourceReplySchema,
  sourceRequestSchema,
  sourceSkill,
} from './contract.ts';
export {
  bySeverity,
  type Coverage,
  type Gap,
  type ReadPart,
  toCoverage,
} from './coverage.ts';
export { failureMark } from './failures.ts';
export {
  findIdentifiers,
  hasPart,
  hasWhole,
  indexOfWhole,
  isIdentifier,
  listSpellings,
} from './identifiers.ts';
export { describeMaskedComparison, hasMask, isOnlyMask } from './masked-values.ts';
export {
  type Column,
  codeColumnTypes,
  contextLinesMax,
  followedRecordsMax,
  type LineFilter,
  type LogDescription,
  lineFilterShape,
  type OperationName,
  type OperationReply,
  type OperationRequest,
  operationRequestSchema,
  operationSchemas,
  operationTag,
  operationTags,
  placeShape,
  queryLimits,
  type Rows,
  rowsSchema,
  sqlSchema,
  type TableDescription,
} from './operations.ts';
export { quoteName, quoteText } from './quote.ts';
export type {
  Catalogue,
  FileScope,
  FollowRequest,
  FollowResult,
  FoundRecord,
  FoundRecords,
  GrepRequest,
  GrepResult,
  MeshCoverage,
  OpenRequest,
  QueryResult,
  QueryValue,
  SourceEvent,
  SourceName,
  SourceQuery,
  SourceScope,
  Sources,
} from './results.ts';
export { lacksData, type Severity } from './severities.ts';
export { toTemplate } from './template.ts';
export { hasOffsetTime, isOffsetTime, readZoneName } from './time-offsets.ts';
export {
  describeWindow,
  hasBound,
  isInWindow,
  joinWindows,
  readWindow,
  showTime,
  type TimeWindow,
  toIsoWindow,
} from './window.ts';
