/** Reads the time of a log line. Each file has one format, which is chosen from a sample of its lines. */

import { createMinuteReader } from './same-minute.ts';
import {
  clearFormats,
  compileTimeFormat,
  formats,
  monthFirstFormat,
  months,
  shortDateFormats,
} from './time-formats.ts';
import { fromWallTime, readOffsetMs } from './time-zones.ts';

const jsonTime =
  /"(?:@?timestamp|time(?:_\w+)?|ts|@t|\$?date|asctime|__REALTIME_TIMESTAMP)" ?: ?"?([^"]{10,40})/i;
const jsonEpoch =
  /"\w{0,30}(?:timestamp|timeUnixNano|timeMillis|epochSecond|started_at)" ?: ?"?([12]\d{9}[\d.]*)/i;
/** A JSON line behind a service's name, as `docker compose logs` prints it. */
const prefixedJson = /^[\w.-]{1,64} +\| \{/;
/** A later time in a line belongs to its message. */
const headChars = 160;
const otherHeadChars = 40;
/** A log with long stack traces has times in few of its lines. */
const timedShareMin = 0.05;
const dayMs = 86_400_000;

/** The settings that an owner has stated for reading times. */
export interface TimeSettings {
  /** For times without a zone. @default the machine's */
  readonly zone?: string | undefined;
  /** Time formats in the notation of strftime. They come before the built-in formats. */
  readonly formats?: readonly string[] | undefined;
}

export interface TimeFormat {
  read(line: string): number | undefined;
  /** The share of the sample's lines that have a time. */
  readonly share: number;
  /** The assumptions with which the times are read, such as the time zone if they state none. */
  readonly assumption: string | undefined;
}

/** Returns `undefined` if the lines have no times. A time without a year is the latest one up to `writtenAtMs`. */
export function chooseTimeFormat(
  sample: readonly string[],
  writtenAtMs: number,
  { zone, formats: own = [] }: TimeSettings = {},
): TimeFormat | undefined {
  const toHead = sample.some((line) => prefixedJson.test(line))
    ? (line: string) => readHead(line.replace(prefixedJson, '{'))
    : readHead;
  const heads = sample.filter((line) => /^\S/.test(line)).map(toHead);
  const readWith = (format: RegExp, head: string) => toMs(format.exec(head)?.groups, writtenAtMs, zone);
  const ranked = [...own.flatMap((declared) => compileTimeFormat(declared) ?? []), ...formats]
    .map((format) => ({ format, timed: heads.filter((head) => readWith(format, head) !== undefined) }))
    .sort((a, b) => b.timed.length - a.timed.length);
  const { timed } = ranked[0]!;
  if (timed.length === 0 || timed.length < timedShareMin * heads.length) return undefined;

  // Any number in `31/12/26` may be the year. The latest reading that is not in the future is the likeliest.
  const isShort = (pattern: RegExp) => shortDateFormats.includes(pattern) && pattern.test(timed[0]!);
  const readings = ranked
    .filter(
      (reading) =>
        isShort(ranked[0]!.format) && reading.timed.length === timed.length && isShort(reading.format),
    )
    .map((reading) => ({ ...reading, at: readWith(reading.format, timed[0]!)! }))
    .filter(({ at }) => at <= writtenAtMs + dayMs);
  const { format } = readings.sort((a, b) => b.at - a.at)[0] ?? ranked[0]!;

  /** Several programs may write to one file, and a program may change its format. */
  function readOther(line: string): number | undefined {
    const head = toHead(line);
    const start = head.slice(0, otherHeadChars);
    if (!/\d:\d\d/.test(start) && !(line.startsWith('{') && /^\d/.test(start))) return undefined;
    const other = (/^\s/.test(line) ? clearFormats.slice(0, 1) : clearFormats).find((pattern) =>
      pattern.test(start),
    );
    return other && readWith(other, head);
  }

  let readSameMinute: TimeFormat['read'] | undefined;
  function readWhole(line: string): number | undefined {
    const match = format.exec(toHead(line));
    const at = toMs(match?.groups, writtenAtMs, zone);
    if (at === undefined) return readOther(line);
    readSameMinute = createMinuteReader(line, match!, at);
    return at;
  }

  return {
    read: (line) => readSameMinute?.(line) ?? readWhole(line),
    share: timed.length / heads.length,
    assumption: describeAssumption(format, format.exec(timed[0]!)!.groups!, zone),
  };
}

function readHead(line: string): string {
  return line.startsWith('{')
    ? ((jsonTime.exec(line) ?? jsonEpoch.exec(line))?.[1] ?? line.slice(0, 2_000))
    : line.slice(0, headChars);
}

type Parts = Readonly<Record<string, string | undefined>>;

function toMs(parts: Parts | undefined, writtenAtMs: number, zone: string | undefined): number | undefined {
  if (parts === undefined) return undefined;
  if (parts.tai !== undefined) return readTai(parts.tai);
  const ms = Number((parts.fraction ?? '').padEnd(3, '0').slice(0, 3));
  if (parts.epoch !== undefined) return Number(parts.epoch) * 1_000 + ms;

  const month = /\d/.test(parts.month!) ? Number(parts.month) - 1 : months.indexOf(parts.month!) / 3;
  const day = Number(parts.day);
  const afternoonHours = parts.half === 'PM' ? 12 : 0;
  const hour = parts.half ? (Number(parts.hour) % 12) + afternoonHours : Number(parts.hour);
  const minute = Number(parts.minute);
  const isBadDate = month < 0 || month > 11 || day < 1 || day > 31;
  const isBadTime = hour > 23 || minute > 59;
  if (isBadDate || isBadTime) return undefined;

  const rest = [month, day, hour, minute, Number(parts.second ?? 0), ms] as const;
  function inYear(year: number): number {
    if (parts!.zone !== undefined) return Date.UTC(year, ...rest) - readOffsetMs(parts!.zone);
    return zone === undefined
      ? new Date(year, ...rest).getTime()
      : fromWallTime(Date.UTC(year, ...rest), zone);
  }
  if (parts.year !== undefined) return inYear(Number(parts.year.padStart(4, '20')));

  const year = new Date(writtenAtMs + dayMs).getFullYear();
  return inYear(year) <= writtenAtMs + dayMs ? inYear(year) : inYear(year - 1);
}

/** The programs that write TAI64N add ten seconds to the system's time. */
function readTai(digits: string): number {
  return (
    (Number.parseInt(digits.slice(0, 8), 16) - 10) * 1_000 +
    Math.floor(Number.parseInt(digits.slice(8), 16) / 1e6)
  );
}

function describeAssumption(format: RegExp, parts: Parts, zone: string | undefined): string | undefined {
  if ((parts.epoch ?? parts.tai) !== undefined) return undefined;
  const assumed = [
    parts.zone === undefined && `the time zone ${zone ?? Intl.DateTimeFormat().resolvedOptions().timeZone}`,
    parts.year === undefined && 'the year of its last change',
    format === monthFirstFormat && 'the month before the day',
    shortDateFormats.includes(format) && `the ${Object.keys(parts)[0]} first`,
  ].filter(Boolean);
  return assumed.length === 0 ? undefined : `its times were read with ${assumed.join(' and ')}`;
}
