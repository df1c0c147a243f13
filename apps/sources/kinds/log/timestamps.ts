/** Reads the time of a log line. Each file has one format, which is chosen from a sample of its lines. */
import { createMinuteReader } from './same-minute.ts';

const months = 'JanFebMarAprMayJunJulAugSepOctNovDec';
const monthName = `(?<month>${months.match(/.../g)!.join('|')})`;
const clock = String.raw`(?<hour>\d\d?):(?<minute>\d\d?)(?::(?<second>\d\d?)(?:[.,:](?<fraction>\d+))?)?`;
const zone = String.raw`(?: ?(?<half>[AP]M)\b)?(?: ?(?<zone>Z\b|UTC|GMT|[+-]\d\d(?::?\d\d)?(?![\d.])))?`;
const time = `${clock}${zone}`;

/** Of the formats that fit equally many lines, the first is used. */
const formats = [
  String.raw`(?<year>\d{4})[-/.](?<month>\d\d)[-/.](?<day>\d\d)(?:T| - | )${time}`,
  // Access logs, Redis and Tomcat
  String.raw`(?<day>\d\d?)[-/ ]${monthName}[-/ ](?<year>\d{4})[: ]${time}`,
  String.raw`^.{0,16}?(?<![\w.-])(?<epoch>[12]\d{9})\.?(?<fraction>\d{0,9})(?![\w-])`,
  // Syslog and ctime
  String.raw`${monthName} +(?<day>\d\d?) ${time}(?: (?<year>(?:19|20)\d\d)\b)?`,
  String.raw`(?<day>\d\d?)\.(?<month>\d\d?)\.(?<year>\d{4}),? ${time}`,
  String.raw`(?<!\d)(?<month>\d\d?)/(?<day>\d\d?)/(?<year>\d{4}),? ${time}(?<isAmbiguous>)`,
  String.raw`(?<day>\d\d?)[-/](?<month>\d\d?)[-/](?<year>\d{4}),? ${time}`,
  String.raw`^(?<year>\d\d|\d{4})/?(?<month>\d\d)/?(?<day>\d\d)[- ]${time}`,
  String.raw`^(?<year>\d\d)(?<month>\d\d)(?<day>\d\d) (?<hour>\d\d)(?<minute>\d\d)(?<second>\d\d) `,
  // Android, and the log of Kubernetes' components
  String.raw`^[[IWEF]?(?<month>\d\d)[-.]?(?<day>\d\d) ${time}`,
  String.raw`[ (](?<epoch>[12]\d{9})(?:\.(?<fraction>\d+))?[ :]`,
].map((source) => new RegExp(source));

const jsonTime =
  /"(?:@?timestamp|time(?:_\w+)?|ts|@t|\$?date|asctime|__REALTIME_TIMESTAMP)": ?"?([^"]{10,40})/i;
/** A later time in a line belongs to its message. */
const headChars = 160;
/** A log with long stack traces has times in few of its lines. */
const timedShareMin = 0.05;
const dayMs = 86_400_000;

export interface TimeFormat {
  read(line: string): number | undefined;
  /** The share of the sample's lines that have a time. */
  readonly share: number;
  /** What the times leave open, and how it is read. */
  readonly assumption: string | undefined;
}

/** Returns `undefined` if the lines have no times. A time without a year is the latest one up to `writtenAtMs`. */
export function chooseTimeFormat(sample: readonly string[], writtenAtMs: number): TimeFormat | undefined {
  const heads = sample.filter((line) => /^\S/.test(line)).map(toHead);
  const readWith = (format: RegExp, head: string) => toMs(format.exec(head)?.groups, writtenAtMs);
  const [best] = formats
    .map((format) => ({ format, timed: heads.filter((head) => readWith(format, head) !== undefined) }))
    .sort((a, b) => b.timed.length - a.timed.length);
  const { format, timed } = best!;
  if (timed.length === 0 || timed.length < timedShareMin * heads.length) return undefined;

  let readSameMinute: TimeFormat['read'] | undefined;
  function readWhole(line: string): number | undefined {
    const match = format.exec(toHead(line));
    const at = toMs(match?.groups, writtenAtMs);
    // Several programs may write to one file, and the ISO format is unmistakable.
    if (at === undefined) return readWith(formats[0]!, toHead(line).slice(0, 40));
    readSameMinute = createMinuteReader(line, match!, at);
    return at;
  }

  return {
    read: (line) => readSameMinute?.(line) ?? readWhole(line),
    share: timed.length / heads.length,
    assumption: describeAssumption(format.exec(timed[0]!)!.groups!),
  };
}

function toHead(line: string): string {
  return line.startsWith('{') ? (jsonTime.exec(line)?.[1] ?? line.slice(0, 2_000)) : line.slice(0, headChars);
}

type Parts = Readonly<Record<string, string | undefined>>;

function toMs(parts: Parts | undefined, writtenAtMs: number): number | undefined {
  if (parts === undefined) return undefined;
  const ms = Number((parts.fraction ?? '').padEnd(3, '0').slice(0, 3));
  if (parts.epoch !== undefined) return Number(parts.epoch) * 1_000 + ms;

  const month = /\d/.test(parts.month!) ? Number(parts.month) - 1 : months.indexOf(parts.month!) / 3;
  const day = Number(parts.day);
  const hour = parts.half ? (Number(parts.hour) % 12) + (parts.half === 'PM' ? 12 : 0) : Number(parts.hour);
  const minute = Number(parts.minute);
  if (month < 0 || month > 11 || day < 1 || day > 31 || hour > 23 || minute > 59) return undefined;

  const rest = [month, day, hour, minute, Number(parts.second ?? 0), ms] as const;
  const inYear = (year: number) =>
    parts.zone === undefined
      ? new Date(year, ...rest).getTime()
      : Date.UTC(year, ...rest) - readOffsetMs(parts.zone);
  if (parts.year !== undefined) return inYear(Number(parts.year.padStart(4, '20')));

  const year = new Date(writtenAtMs + dayMs).getFullYear();
  return inYear(year) <= writtenAtMs + dayMs ? inYear(year) : inYear(year - 1);
}

function readOffsetMs(name: string): number {
  const [, sign, hours = 0, minutes = 0] = /([+-])(\d\d):?(\d\d)?/.exec(name) ?? [];
  return (sign === '-' ? -60_000 : 60_000) * (Number(hours) * 60 + Number(minutes));
}

function describeAssumption(parts: Parts): string | undefined {
  if (parts.epoch !== undefined) return undefined;
  const assumed = [
    parts.zone === undefined && `the time zone ${Intl.DateTimeFormat().resolvedOptions().timeZone}`,
    parts.year === undefined && 'the year of its last change',
    parts.isAmbiguous !== undefined && 'the month before the day',
  ].filter(Boolean);
  return assumed.length === 0 ? undefined : `its times were read with ${assumed.join(' and ')}`;
}
