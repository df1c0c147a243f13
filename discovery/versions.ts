/**
 * Splits traffic between versions of a service. Each query makes one random draw, so that it sees either the new or the
 * current version, never neither.
 */
import type { CapabilityRecord } from './capability-record.ts';

type Versioned = Pick<CapabilityRecord, 'text' | 'version'>;

export function isShared({ version }: Versioned): boolean {
  return version?.trafficShare !== undefined && version.trafficShare < 1;
}

/** Shares are counted in millionths, because sums of decimal fractions are inexact. */
const whole = 1_000_000;

/**
 * Filters results by traffic share, given a `draw` in [0, 1). Shares are laid out on the unit interval by text and
 * version, wrapping around when full, and the draw selects one. Agents of one version share a segment.
 */
export function chooseVersions<Found>(
  found: readonly Found[],
  bodyOf: (found: Found) => Versioned,
  draw: number | undefined,
): readonly Found[] {
  if (draw === undefined || !found.some((record) => isShared(bodyOf(record)))) return found;
  const shares = new Map<string, number>();
  for (const body of found.map(bodyOf)) {
    if (isShared(body)) shares.set(keyOf(body), Math.round(body.version!.trafficShare! * whole));
  }
  const seen = new Set<string>();
  let start = 0;
  for (const [key, share] of [...shares].sort(([a], [b]) => (a < b ? -1 : 1))) {
    if ((Math.floor(draw * whole) - start + whole) % whole < share) seen.add(key);
    start = (start + share) % whole;
  }
  return found.filter((record) => !isShared(bodyOf(record)) || seen.has(keyOf(bodyOf(record))));
}

function keyOf({ text, version }: Versioned): string {
  return JSON.stringify([text, version?.name]);
}
