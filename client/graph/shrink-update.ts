/**
 * Garbage collection for one Yjs update. `Y.mergeUpdates` keeps deleted content, and `Y.encodeStateAsUpdate` would also
 * include the writes of other members.
 */
import * as Y from 'yjs';
import { ByteWriter } from '../../crdt/frames/index.ts';

export type Deletions = ReturnType<typeof Y.createDeleteSetFromStructStore>;
type Struct = ReturnType<typeof Y.decodeUpdate>['structs'][number];

/** Returns an update with the same effect, in which each deleted item has only its length. */
export function shrinkUpdate(update: Uint8Array, deletions: Deletions): Uint8Array {
  const { structs, ds } = Y.decodeUpdate(update);
  const kept: Struct[] = [];

  for (const struct of structs) {
    if (struct instanceof Y.Item && isGarbage(struct, deletions)) {
      struct.content = new Y.ContentDeleted(struct.length);
    }

    const last = kept.at(-1);
    if (isTombstone(last) && isTombstone(struct) && follows(struct, last)) {
      last.length += struct.length;
      last.content = new Y.ContentDeleted(last.length);
    } else kept.push(struct);
  }

  const writer = new ByteWriter();
  writeStructs(writer, kept);
  writeDeletions(writer, ds);
  return writer.take();
}

/** A nested type stays, because other updates may name it as their parent. */
function isGarbage({ id, length, content }: Y.Item, deletions: Deletions): boolean {
  if (content instanceof Y.ContentType || content instanceof Y.ContentDeleted) return false;

  for (let clock = id.clock; clock < id.clock + length; clock++) {
    if (!Y.isDeleted(deletions, Y.createID(id.client, clock))) return false;
  }
  return true;
}

function isTombstone(struct: Struct | undefined): struct is Y.Item {
  return struct instanceof Y.Item && struct.content instanceof Y.ContentDeleted;
}

/** Whether splitting one longer item would give exactly these two. */
function follows(right: Y.Item, left: Y.Item): boolean {
  return (
    right.id.client === left.id.client &&
    Y.compareIDs(right.origin, left.lastId) &&
    Y.compareIDs(right.rightOrigin, left.rightOrigin)
  );
}

function writeStructs(writer: ByteWriter, structs: readonly Struct[]): void {
  const byClient = Map.groupBy(structs, ({ id }) => id.client);
  writer.varUint(byClient.size);

  for (const [client, own] of byClient) {
    const encoder = new Y.UpdateEncoderV1();
    for (const struct of own) struct.write(encoder, 0);

    writer.varUint(own.length);
    writer.varUint(client);
    writer.varUint(own[0]!.id.clock);
    writer.raw(encoder.toUint8Array());
  }
}

function writeDeletions(writer: ByteWriter, { clients }: Deletions): void {
  writer.varUint(clients.size);

  for (const [client, ranges] of clients) {
    writer.varUint(client);
    writer.varUint(ranges.length);
    for (const { clock, len } of ranges) {
      writer.varUint(clock);
      writer.varUint(len);
    }
  }
}
