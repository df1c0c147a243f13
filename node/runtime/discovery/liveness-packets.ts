/** The packets for heartbeats (beacons). */
import type { BeaconNotes } from '../../../discovery/gossip/gossip-index-io.ts';
import type { SealedBeacon } from '../../../discovery/presence.ts';
import { toBase64Url, utf8 } from '../../../protocol/bytes.ts';
import type { JsonObject } from '../../../protocol/json.ts';
import type { PacketOf } from '../core/index.ts';

const beaconPrefix = utf8('{"packet":"machine","machine":"beacon"');

/** Whether a publication consists of one packet from {@link packBeacon}, which may be forwarded lazily. */
export function isBeaconPublication(bytes: Uint8Array): boolean {
  return beaconPrefix.every((byte, at) => bytes[at] === byte);
}

/** `isAuto` tells other nodes that the sender does not depend on gossip. */
export function packBeacon(
  { bytes }: SealedBeacon,
  notes: BeaconNotes & { readonly isAuto?: boolean } = {},
): PacketOf<'machine'> {
  const given = Object.fromEntries(Object.entries(notes).filter(([, isSet]) => isSet));
  return { packet: 'machine', machine: 'beacon', body: { bytes: toBase64Url(bytes), ...given } };
}

export function readBeaconNotes({ isProbing, isRollCall }: JsonObject): BeaconNotes {
  return { isProbing: isProbing === true, isRollCall: isRollCall === true };
}
