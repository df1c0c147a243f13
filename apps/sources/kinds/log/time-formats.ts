/** The formats and zones of times, as data. An owner adds a format in the notation of strftime. */

export const months = 'JanFebMarAprMayJunJulAugSepOctNovDec';

/** Hours east of Greenwich. `CST` and `IST` have several meanings, so they count as no zone. */
export const zoneHours: Readonly<Record<string, number>> = {
  HST: -10,
  AKST: -9,
  AKDT: -8,
  PST: -8,
  PDT: -7,
  MST: -7,
  MDT: -6,
  CDT: -5,
  EST: -5,
  EDT: -4,
  WET: 0,
  WEST: 1,
  BST: 1,
  CET: 1,
  CEST: 2,
  EET: 2,
  SAST: 2,
  EEST: 3,
  MSK: 3,
  AWST: 8,
  HKT: 8,
  SGT: 8,
  JST: 9,
  KST: 9,
  ACST: 9.5,
  AEST: 10,
  ACDT: 10.5,
  AEDT: 11,
  NZST: 12,
  NZDT: 13,
};

const monthName = `(?<month>${months.match(/.../g)!.join('|')})`;
const clock = String.raw`(?<hour>\d\d?):(?<minute>\d\d?)(?::(?<second>\d\d?)(?:[.,:](?<fraction>\d+))?)?`;
const zone = String.raw`(?<zone>Z\b|(?:UTC|GMT)(?:[+-]\d\d?(?::?\d\d)?)?|[+-]\d\d(?::?\d\d)?(?![\d.])|(?:${Object.keys(zoneHours).join('|')})\b)`;
const time = String.raw`${clock}(?:[ \u202f]?(?<half>[AP]M)\b)?(?: ?${zone})?`;
const digits = String.raw`(?<hour>\d\d)(?<minute>\d\d)(?<second>\d\d)`;

/** These formats are also recognised in a file that has another format. */
export const clearFormats = [
  String.raw`(?<year>\d{4})[-/.](?<month>\d\d)[-/.](?<day>\d\d)(?:T| - |"?[ \t\xa0]{1,8}"?)${time}`,
  // Access logs, Redis and Tomcat
  String.raw`(?<day>\d\d?)[-/ ]${monthName}[-/ ](?<year>\d{4})[: ]${time}`,
  String.raw`^.{0,16}?(?<![\w.-])(?<epoch>[12]\d{9})\.?(?<fraction>\d{0,9})(?![\w-])`,
  // Syslog and ctime
  String.raw`${monthName} +(?<day>\d\d?) ${time}(?: (?:[A-Z]ST )?(?<year>(?:19|20)\d\d)\b)?`,
  // java.util.logging and Cisco
  String.raw`${monthName}[a-z]* +(?<day>\d\d?),? (?<year>\d{4}),? ${time}`,
].map((source) => new RegExp(source));

/** A date such as `03/04/2026`, read with the month first. The day could be first too. */
export const monthFirstFormat = new RegExp(
  String.raw`(?<!\d)(?<month>\d\d?)/(?<day>\d\d?)/(?<year>\d{4}),? ${time}`,
);

/** Dates such as `03/04/05`, in which any of the numbers could be the year. */
export const shortDateFormats = [
  String.raw`^\[?(?<year>\d\d)/(?<month>\d\d)/(?<day>\d\d)[- ]${time}`,
  String.raw`^\[?(?<day>\d\d?)[/.](?<month>\d\d?)[/.](?<year>\d\d),? ${time}`,
  String.raw`^\[?(?<month>\d\d?)/(?<day>\d\d?)/(?<year>\d\d),? ${time}`,
].map((source) => new RegExp(source));

/** If several formats fit equally many lines, the first of them is used. */
export const formats = [
  ...clearFormats,
  String.raw`(?<day>\d\d?)\.(?<month>\d\d?)\.(?<year>\d{4}),? ${time}`,
  monthFirstFormat,
  String.raw`(?<day>\d\d?)[-/](?<month>\d\d?)[-/](?<year>\d{4}),? ${time}`,
  ...shortDateFormats,
  String.raw`^[IWEF]?(?<year>\d\d|\d{4})(?<month>\d\d)(?<day>\d\d)[- ] ?${time}`,
  String.raw`^(?<year>\d\d)(?<month>\d\d)(?<day>\d\d) ${digits} `,
  String.raw`^\[?(?<year>\d{4})(?<month>\d\d)(?<day>\d\d)[T.]${digits}(?:[.,](?<fraction>\d+))?${zone}?`,
  // Android, and the log of Kubernetes' components
  String.raw`^[[IWEF]?(?<month>\d\d)[-.]?(?<day>\d\d) ${time}`,
  String.raw`[ (](?<epoch>[12]\d{9})(?:\.(?<fraction>\d+))?[ :]`,
  // svlogd. The name of a rotated file may have this form too.
  String.raw`^(?<year>\d{4})-(?<month>\d\d)-(?<day>\d\d)[_-]${time}`,
  // daemontools, runit and s6
  String.raw`^@40000000(?<tai>[\da-f]{16}) `,
].map((format) => (typeof format === 'string' ? new RegExp(format) : format));

const directives: Readonly<Record<string, string>> = {
  '%Y': String.raw`(?<year>\d{4})`,
  '%y': String.raw`(?<year>\d\d)`,
  '%m': String.raw`(?<month>\d\d?)`,
  '%b': monthName,
  '%d': String.raw` ?(?<day>\d\d?)`,
  '%H': String.raw`(?<hour>\d\d?)`,
  '%I': String.raw`(?<hour>\d\d?)`,
  '%M': String.raw`(?<minute>\d\d)`,
  '%S': String.raw`(?<second>\d\d)`,
  '%f': String.raw`(?<fraction>\d{1,9})`,
  '%p': '(?<half>[AP]M)',
  '%z': zone,
};

export const timeFormatAdvice = `A time format needs a month, a day, an hour and a minute, and may use each of these once: ${Object.keys(directives).join(' ')}`;

/** Returns `undefined` for an invalid format. */
export function compileTimeFormat(format: string): RegExp | undefined {
  if (format.match(/%.?/g)?.some((directive) => directives[directive] === undefined)) return undefined;
  const source = format.replaceAll(/%.|\W/g, (part) => directives[part] ?? `\\${part}`);
  const names = [...source.matchAll(/\(\?<(\w+)>/g)].map(([, name]) => name);
  const isComplete = ['month', 'day', 'hour', 'minute'].every((name) => names.includes(name));
  return isComplete && new Set(names).size === names.length ? new RegExp(source) : undefined;
}
