/** The time window of a question. */

import { AmpError } from '../errors.ts';
import { parseDurationMs } from '../formatting/duration.ts';
import { oneLine } from '../models/fence.ts';

/** Unix ms. Both ends are included. */
export interface TimeWindow {
  readonly since?: number | undefined;
  readonly until?: number | undefined;
}

type Bound = keyof TimeWindow;

/**
 * Captures the date, the time, the seconds and the zone of `2024-01-31T09:30:15Z`. A date or a time alone
 * matches too.
 */
const moment = /^(\d{4}-\d\d-\d\d)?(?:(?:^|[T ])(\d\d?:\d\d)(:\d\d(?:\.\d+)?)? ?(Z|UTC|[+-]\d\d:?\d\d)?)?$/;

export const hasBound = ({ since, until }: { readonly [Name in Bound]?: unknown }) =>
  (since ?? until) !== undefined;

export const isInWindow = (at: number, { since = -Infinity, until = Infinity }: TimeWindow) =>
  at >= since && at <= until;

/**
 * Reads times such as `30m` (ago), `08:05`, `2026-03-09` and `2026-03-09T08:05Z`. Without a zone, a time is local.
 * `until` includes the whole day, minute or second that it names.
 * @throws AmpError AMP-1502
 */
export function readWindow(
  given: { readonly [Name in Bound]?: string | undefined },
  nowMs: number,
): TimeWindow {
  const since = given.since === undefined ? undefined : readSince(given.since.trim(), nowMs);
  const until =
    given.until === undefined ? undefined : readBound('until', given.until.trim(), nowMs, since ?? nowMs);
  if (since !== undefined && until !== undefined && since > until) {
    throw new AmpError('AMP-1502', `"since" (${showTime(since)}) is after "until" (${showTime(until)}).`);
  }

  return { ...(since !== undefined && { since }), ...(until !== undefined && { until }) };
}

/** Typed at 00:10, `23:50` means yesterday. */
function readSince(text: string, nowMs: number): number {
  const today = readBound('since', text, nowMs, nowMs);
  return today > nowMs ? readBound('since', text, nowMs, new Date(nowMs).setHours(-12)) : today;
}

/** A time of day without a date is on the day of `dayMs`. */
function readBound(name: Bound, text: string, nowMs: number, dayMs: number): number {
  const agoMs = parseDurationMs(text);
  if (agoMs !== undefined) return Math.max(0, nowMs - agoMs);

  const isEnd = name === 'until';
  const [whole, day = new Date(dayMs).toLocaleDateString('sv'), minute, second, zone = ''] =
    moment.exec(text) ?? [];
  const defaultMinute = isEnd ? '23:59' : '00:00';
  const defaultSecond = isEnd ? ':59' : ':00';
  const clock = `${minute?.padStart(5, '0') ?? defaultMinute}${second ?? defaultSecond}`;
  const fraction = isEnd && !clock.includes('.') ? '.999' : '';
  const ms = Date.parse(`${day}T${clock}${fraction}${zone.replace('UTC', 'Z')}`);
  // `Date.parse` moves 30 February into March.
  if (whole && Number.isFinite(ms) && new Date(day).toISOString().startsWith(day)) return ms;

  throw new AmpError(
    'AMP-1502',
    `"${name}" must be a time such as 30m, 08:05, 2026-03-09 or 2026-03-09T08:05Z, not "${oneLine(text, 60)}".`,
  );
}

/** The smallest window that contains all of these. */
export function joinWindows(windows: readonly TimeWindow[]): TimeWindow {
  const since = windows.reduce(
    (first, timeWindow) => Math.min(first, timeWindow.since ?? Infinity),
    Infinity,
  );
  const until = windows.reduce(
    (last, timeWindow) => Math.max(last, timeWindow.until ?? -Infinity),
    -Infinity,
  );
  return { ...(since < Infinity && { since }), ...(until > -Infinity && { until }) };
}

/** In UTC, to the second. */
export const showTime = (ms: number) => new Date(ms).toISOString().replace(/\.\d+Z$/, 'Z');

export function describeWindow({ since, until }: TimeWindow): string {
  const start = since === undefined ? [] : [`from ${showTime(since)}`];
  const end = until === undefined ? [] : [`until ${showTime(until)}`];
  return [...start, ...end].join(' ');
}

/** The bounds as absolute times, which mean the same later and in another zone. */
export function toIsoWindow(window: TimeWindow): { readonly [Name in Bound]?: string } {
  return Object.fromEntries(Object.entries(window).map(([bound, ms]) => [bound, new Date(ms).toISOString()]));
}
