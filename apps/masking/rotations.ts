/** The names of a log's rotated files. They are shared, protected and compared together with that log. */
import { basename, dirname, join } from 'node:path';

export const packedName = /\.(?:gz|xz|zst|bz2|lz4)$/i;
/** The endings that an operator, an editor or a crash of journald appends to a log's name. */
export const backupName = /(?<=(?:[._-]|\bsys)log(?:\.\d{1,8})?)(?:\.(?:bak|orig|save)|~)$|(?<=\.journal)~$/i;
const logName = /[._-]log$|^syslog$/i;
const systemLogName = /\.(?:out|err|info|warn)$|^log\.[a-z]+d$|^(?:messages|secure|maillog|cron|dmesg)$/;

/** The name of a log without the number, date and compression that rotation adds. */
export const withoutRotation = (file: string) =>
  file
    .replace(backupName, '')
    .replace(packedName, '')
    .replace(/@[\da-f-]+(?=\.journal$)/, '')
    .replace(/(?<=[._-]log)\.old$/i, '')
    // Removes the date or number of a rotation, as in `app-2024-01-31.log` and `app.log.1`.
    .replace(/(?:[-_.]\d{4}-?\d\d-?\d\d[-_.\dT]*?|\.\d+)(?=(?:\.[a-z]+)?$)/i, '');

export const hasLogName = (file: string) => logName.test(withoutRotation(basename(file)));

/** The log of which this file is a rotation, or else the file itself. Other files with a date in their names stand alone. */
export function toCurrentLog(path: string): string {
  const name = basename(path);
  const current = withoutRotation(name);
  // Jobs number their outputs before the extension, and so do exports.
  const isLog =
    logName.test(current) ||
    (name.startsWith(current) && (systemLogName.test(current) || /\.(?:jsonl|ndjson)$/.test(current)));
  return isLog ? join(dirname(path), current) : path;
}
