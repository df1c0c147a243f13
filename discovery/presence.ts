/** The beacon, a node's heartbeat. It reports liveness, the load of the node's agents, and a digest of its records. */
import * as z from 'zod';
import type { Did } from '../protocol/brand.ts';
import { accept, type Checked, refuse } from '../protocol/errors.ts';
import { limits } from '../protocol/limits.ts';
import * as f from '../protocol/message-fields.ts';
import type { Keys } from '../protocol/ports.ts';
import type { Verified } from '../protocol/signing/signing.ts';
import { discoveryLimits } from './limits.ts';
import type { SealedBytes } from './sealed.ts';
import { type CheckContext, isSignedBy, type RecordForm, readSigned, sealRecord } from './signed-record.ts';

/** The shortest interval between two beacons of a node. A small mesh then detects a dead node within 6 s. */
export const beaconIntervalMinMs = 2_000;
/** The mesh-wide budget of beacons per second. */
export const beaconsPerSecondMax = 10;
/**
 * The longest beacon interval, reached at 12,000 nodes. A node's first beacon may also state it because the mesh size
 * is still unknown; readers then use their own estimate.
 */
export const beaconIntervalMaxMs = 1_200_000;
/** A lease lasts this many intervals, so that two lost beacons in a row do not look like a death. */
export const leaseIntervals = 3;

/** Ms between two beacons of one node, so that `nodeCount` nodes together send at most 10 a second. */
export function beaconIntervalMs(nodeCount: number): number {
  const shared = Math.ceil((Math.max(1, nodeCount) * 1_000) / beaconsPerSecondMax);
  return Math.min(beaconIntervalMaxMs, Math.max(beaconIntervalMinMs, shared));
}

/** A node that another one probes states an interval this many times as long. See `gossip/failure-detector.ts`. */
export const longIntervalFactor = 60;

/** Whether a beacon's lease is so long that only a probe or a roll call finds its node's failure in time. */
export function isLongLease(nodeCount: number, { intervalMs }: Pick<Beacon, 'intervalMs'>): boolean {
  const longMsMin = Math.max(longIntervalFactor * beaconIntervalMinMs, 4 * beaconIntervalMs(nodeCount));
  return intervalMs >= longMsMin && intervalMs < beaconIntervalMaxMs;
}

/**
 * The beacon interval of a node that sends only to its neighbours. Each node then receives about one beacon per second,
 * which suffices because a closed connection also signals a departure.
 */
export function neighbourBeaconIntervalMs(neighbourCount: number): number {
  return Math.min(beaconIntervalMaxMs, Math.max(beaconIntervalMinMs, neighbourCount * 1_000));
}

export const beaconSchema = z.strictObject({
  record: z.literal('presence'),
  mesh: f.name,
  node: f.did,
  /** Rises with every beacon of the node, across restarts too. */
  seq: z.int().min(1).max(Number.MAX_SAFE_INTEGER),
  at: f.unixMs,
  /** Until the next beacon; the lease is three of these. */
  intervalMs: z.int().min(beaconIntervalMinMs).max(beaconIntervalMaxMs),
  /** True in the last beacon of a node that stops in order. */
  leaving: z.literal(true).optional(),
  /** Agents with something to do, and how much of their capacity is taken. Agents not named are idle. */
  busy: z
    .array(z.strictObject({ agent: f.did, load: f.share }))
    .max(discoveryLimits.beaconAgentsMax)
    .optional(),
  /** Agents whose records name this node but that are not attached now. */
  away: z.array(f.did).max(discoveryLimits.beaconAgentsMax).optional(),
  /** The number of public records that name this node, and the SHA-256 of their sorted hashes. */
  records: z.strictObject({ count: f.count, hash: f.sha256 }),
  sig: z.string().regex(/^[A-Za-z0-9_-]{86}$/, 'is not valid base64url of 64 bytes'),
});
export type Beacon = z.infer<typeof beaconSchema>;
export type BeaconDraft = Omit<Beacon, 'sig'>;
export type SealedBeacon = SealedBytes<Beacon>;

export const beaconForm: RecordForm<Beacon> = {
  domain: 'amp/1/presence',
  schema: beaconSchema,
  bytesMax: discoveryLimits.beaconBytesMax,
};

/** Read and check a beacon from untrusted bytes. Total. A beacon is stale when its lease and a clock skew are over. */
export function decodeBeacon(bytes: Uint8Array, context: CheckContext): Checked<Verified<SealedBeacon>> {
  const sealed = readSigned(beaconForm, bytes, context.keys.hash);
  return sealed.ok ? checkBeacon(sealed.value, context) : sealed;
}

/** Checks what the schema cannot: mesh, time and signature. */
export function checkBeacon(sealed: SealedBeacon, context: CheckContext): Checked<Verified<SealedBeacon>> {
  const { body } = sealed;
  if (body.mesh !== context.mesh) return refuse('AMP-1105', `The beacon is for mesh ${body.mesh}.`, 'mesh');
  if (body.at > context.nowMs + limits.clockSkewMs) {
    return refuse('AMP-1012', 'The beacon is dated in the future.', 'at');
  }
  if (body.at + leaseMsOf(body) + limits.clockSkewMs <= context.nowMs) {
    return refuse('AMP-1602', 'The beacon has expired.', 'at');
  }
  if (!isSignedBy(context, body.node as Did, beaconForm.domain, body)) {
    return refuse('AMP-1101', 'The signature of the beacon is wrong.', 'sig');
  }
  return accept(sealed as Verified<SealedBeacon>);
}

/** @throws AmpError AMP-1102 when the node's key is not here. */
export function sealBeacon(draft: BeaconDraft, keys: Pick<Keys, 'sign' | 'hash'>): Verified<SealedBeacon> {
  return sealRecord(beaconForm, draft, keys, draft.node as Did) as Verified<SealedBeacon>;
}

/** How long a node counts as alive after its beacon at most, in ms. */
export function leaseMsOf(beacon: Pick<Beacon, 'intervalMs'>): number {
  return beacon.intervalMs * leaseIntervals;
}

/**
 * The lease of a beacon in a mesh of `nodeCount` nodes. If the beacon states no specific interval, the mesh's interval
 * applies.
 */
export function leaseMsAmong(nodeCount: number, beacon: Pick<Beacon, 'intervalMs'>): number {
  const isOwn = beacon.intervalMs < beaconIntervalMaxMs;
  return leaseIntervals * (isOwn ? beacon.intervalMs : beaconIntervalMs(nodeCount));
}
