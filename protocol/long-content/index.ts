/**
 * Content too large for one message: the sender moves it into a blob, and the receiver restores it.
 *
 * @example
 * const sent = await packLong(message, JSON.stringify(message), blobs);
 * const read = await unpackLong(sent, blobs);
 */
export {
  asSigned,
  type BlobPort,
  beginningsOf,
  fitsMessage,
  type LongDelivery,
  longFeature,
  longKey,
  longReferenceOf,
  packLong,
  unpackLong,
} from './long-content.ts';
export { createSenderOrder } from './sender-order.ts';
