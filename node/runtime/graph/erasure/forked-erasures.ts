/**
 * Keeps the erasures that a fork would drop. A node that has set such a frame aside copies it into its own log of the
 * commons. The frame keeps its author's signature, so every node can judge the erasure as if it had arrived itself.
 */
import * as z from 'zod';
import { createMembership } from '../../../../crdt/exchange/index.ts';
import {
  type Frame,
  frameName,
  frameSignature,
  parseUpdate,
  Refused,
  readFrameRecord,
  toFrameRecord,
} from '../../../../crdt/frames/index.ts';
import type { Edit, EntryChange } from '../../../../crdt/index.ts';
import { readRow, spaceRange } from '../../../../crdt/replica/index.ts';
import type { SpaceId } from '../../../../protocol/brand.ts';
import { attachmentSchema } from '../../../../protocol/records.ts';
import { checkSignature } from '../../../../protocol/signing/signing.ts';
import type { PeerCore } from '../../core/index.ts';
import type { Vouchers } from '../memory-vouchers.ts';
import { forkedFrameBucket } from '../moves/dropped-writes.ts';
import { erasurePrefix } from './erasures.ts';

type Entry = Pick<EntryChange, 'author' | 'key' | 'value'>;

const commons = 'commons' as SpaceId;
/** The keys of the entries that hold the copies. */
const copyPrefix = `${erasurePrefix}forked/`;
/** With the record that lets the frame's key sign, because a new node may get no other frame of that key. */
const copySchema = z.object({ frame: z.unknown(), voucher: attachmentSchema.optional() });

/** An edit for each frame of the commons that this node has set aside, and that has an erasure. */
export function copyForkedErasures({ store, mesh, keys }: PeerCore, vouchers: Vouchers): readonly Edit[] {
  const rows = store.scan(forkedFrameBucket, ...spaceRange(commons), Number.MAX_SAFE_INTEGER);

  return rows.flatMap((row): readonly Edit[] => {
    const frame = readRow(row, mesh, commons, keys.hash);
    if (frame === undefined) return [];

    // A node's own log can fork too, and drop its copies.
    const entries = listErasures(frame);
    const copies = entries.filter(isCopy).map(({ key, value }) => ({ key, value }));
    if (copies.length === entries.length) return copies;

    const voucher = vouchers.find(frame.author, frame.key ?? frame.author);
    const value = { frame: { ...toFrameRecord(frame) }, ...(voucher && { voucher }) };
    return [{ key: copyPrefix + frameName(frame), value: value as Edit['value'] }];
  });
}

/** The erasures in the copies among these changes, under their first authors. A forged copy has none. */
export function readForkedErasures(core: PeerCore, vouchers: Vouchers, changes: readonly Entry[]): Entry[] {
  return changes.filter(isCopy).flatMap(({ value }) => {
    const frame = readSignedFrame(core, vouchers, value);
    if (frame !== undefined) return listErasures(frame);

    if (value !== undefined) core.countIgnored('memory', 'erasure-not-allowed');
    return [];
  });
}

function readSignedFrame({ keys, mesh }: PeerCore, vouchers: Vouchers, value: unknown): Frame | undefined {
  const copy = copySchema.safeParse(value).data;
  const read = readFrameRecord(copy?.frame, keys.hash);
  if (!read.ok) return undefined;

  const frame = read.value;
  if (frame.mesh !== mesh || frame.space !== commons) return undefined;
  if (!checkSignature(keys, frameSignature(frame))) return undefined;
  if (frame.key === undefined) return frame;

  if (copy?.voucher !== undefined) vouchers.admitAttachments([copy.voucher]);
  const membership = createMembership(commons, vouchers, () => undefined);
  return membership.maySign(frame.author, frame.key, frame.at) === 'yes' ? frame : undefined;
}

/** A frame names only the keys that its epoch has not written before. A repeated erasure adds nothing to its first. */
function listErasures({ author, update }: Frame): Entry[] {
  const parsed = parseUpdate(update);
  if (parsed instanceof Refused) return [];
  return parsed.structs.flatMap(({ key, value }) =>
    key?.startsWith(erasurePrefix) ? { author, key, value } : [],
  );
}

const isCopy = ({ key }: Entry) => key.startsWith(copyPrefix);
