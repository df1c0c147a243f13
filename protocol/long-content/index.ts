/**
 * Content that does not fit a message: packed by whoever says it, whole again for whoever reads it.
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
