/**
 * Erasable texts. The signed log holds only a stub of a claim, with a salted hash of its text. The text is stored and
 * sent apart, so it can be deleted while every signature still verifies.
 *
 * ```ts
 * const stub = texts.seal(entity, body, salt);
 * graph.apply(changes.map((change) => texts.open(change)));
 * ```
 */
export {
  ClaimTexts,
  createTextRows,
  entityOfEntry,
  eraseTexts,
  erasureBucket,
  type TextRows,
  textBucket,
} from './claim-texts.ts';
export {
  hasExpired,
  readSeal,
  saltBytes,
  stubOf,
} from './seal.ts';
