/** Validates peers' summaries and range requests before a replica sees them. */

import { accept, type Checked, refuse } from '../../protocol/errors.ts';
import { isDid } from '../../protocol/identity/did.ts';
import { rangesMax } from './catch-up.ts';
import type { Head, RangeRequest, ReplicaSummary } from './replica-types.ts';
import { bucketCount, headsMax } from './sync.ts';

type Fields = Readonly<Record<string, unknown>>;
const epochPattern = /^[0-9a-f]{32}$/;
const digestPattern = /^[0-9a-f]{32}$/;
const seqMax = 2 ** 31;

/** Maximum number of heads in a summary. It must cover all chains of a small space. */
const openingHeadsMax = Math.max(headsMax, 32);

export function readSummary(value: unknown): Checked<ReplicaSummary> {
  if (typeof value !== 'object' || value === null) return bad('', 'is not an object');
  const fields = value as Fields;
  if (typeof fields.space !== 'string' || fields.space.length > 64) return bad('space', 'is not a space');
  switch (fields.kind) {
    case 'root':
      return isDigest(fields.digest)
        ? accept(value as ReplicaSummary)
        : bad('digest', 'is not a valid digest');
    case 'buckets': {
      const { digests } = fields;
      const isWhole = Array.isArray(digests) && digests.length === bucketCount && digests.every(isDigest);
      return isWhole
        ? accept(value as ReplicaSummary)
        : bad('digests', `is not a list of ${bucketCount} digests`);
    }
    case 'heads':
      return readHeads(fields, value as ReplicaSummary);
    default:
      return bad('kind', 'is unknown');
  }
}

function readHeads(fields: Fields, summary: ReplicaSummary): Checked<ReplicaSummary> {
  const { buckets, heads, isReply } = fields;
  const isBucket = (value: unknown) => isCount(value, bucketCount);
  const isList = Array.isArray(buckets) && buckets.length <= bucketCount && buckets.every(isBucket);
  if (buckets !== 'all' && !isList) return bad('buckets', 'is neither all nor a list of buckets');
  if (!Array.isArray(heads) || heads.length > openingHeadsMax || !heads.every(isHead)) {
    return bad('heads', `is not a list of at most ${openingHeadsMax} heads`);
  }
  return typeof isReply === 'boolean' ? accept(summary) : bad('isReply', 'is not a boolean');
}

function isHead(value: unknown): value is Head {
  if (typeof value !== 'object' || value === null) return false;
  const head = value as Partial<Head>;
  const isEmptyHead = head.hash === '' && head.seq === -1;
  const isHash = typeof head.hash === 'string' && (/^[0-9a-f]{64}$/.test(head.hash) || isEmptyHead);
  const hasValidSeq = head.seq === -1 || isCount(head.seq, seqMax);
  const hasValidFrozenFlag = head.isFrozen === undefined || head.isFrozen === true;
  return isPlace(head) && hasValidSeq && isHash && hasValidFrozenFlag;
}

export function readRanges(value: unknown): Checked<readonly RangeRequest[]> {
  const isRange = (request: RangeRequest | null) =>
    typeof request === 'object' &&
    request !== null &&
    isPlace(request) &&
    isCount(request.fromSeq, seqMax) &&
    isCount(request.toSeq, seqMax);
  return Array.isArray(value) && value.length > 0 && value.length <= rangesMax && value.every(isRange)
    ? accept(value as RangeRequest[])
    : bad('ranges', `is not a list of at most ${rangesMax} ranges`);
}

function isPlace(place: { author?: unknown; epoch?: unknown }): boolean {
  return (
    typeof place.author === 'string' &&
    isDid(place.author) &&
    typeof place.epoch === 'string' &&
    epochPattern.test(place.epoch)
  );
}

function isDigest(value: unknown): boolean {
  return typeof value === 'string' && digestPattern.test(value);
}

function isCount(value: unknown, below: number): boolean {
  return Number.isSafeInteger(value) && (value as number) >= 0 && (value as number) < below;
}

function bad(path: string, what: string): ReturnType<typeof refuse> {
  return refuse('AMP-1701', `The summary's ${path === '' ? 'record' : path} ${what}.`, path);
}
