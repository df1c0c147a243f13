/**
 * The contract of a source: anything that holds facts and answers without an LLM, such as a folder, a log or a database.
 *
 * @example
 * const request: SourceRequest = { kind: 'lookup', identifiers: findIdentifiers('Order ord-7731 is stuck') };
 */
export {
  identifiersMax,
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
export { findIdentifiers, hasWhole, indexOfWhole, isIdentifier } from './identifiers.ts';
export { failureMark, toTemplate } from './template.ts';
export { describeWindow, hasBound, isInWindow, readWindow, showTime, type TimeWindow } from './window.ts';
