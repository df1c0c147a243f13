/** Reads and replaces a text file that belongs to the user. */
import { existsSync, mkdirSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { writePrivateFile } from '../node/local/private-file.ts';
import { decodeUtf8 } from '../protocol/text/index.ts';

const byteOrderMark = '\ufeff';

/**
 * A file keeps its byte order mark.
 * @throws Error if the file is not in UTF-8, because saving it could change other characters
 */
export function readEditable(path: string) {
  const bytes = existsSync(path) ? readFileSync(path) : undefined;
  const whole = decodeUtf8(bytes ?? new Uint8Array());
  if (whole === undefined) throw new Error('it is not saved as UTF-8');

  const mark = whole.startsWith(byteOrderMark) ? byteOrderMark : '';
  return { bytes, text: whole.slice(mark.length), encode: (next: string) => Buffer.from(mark + next) };
}

/** Replaces a file atomically. It follows a symbolic link and keeps the file's mode. */
export function replaceFile(path: string, content: Buffer | string): void {
  const target = existsSync(path) ? realpathSync(path) : path;
  const mode = statSync(target, { throwIfNoEntry: false })?.mode ?? 0o600;
  mkdirSync(dirname(target), { recursive: true });
  writePrivateFile(target, content, mode);
}
