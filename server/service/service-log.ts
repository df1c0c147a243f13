/** The log of the service and its parts: lines of `TIME<tab>PART<tab>TEXT`, in a current and a previous file. */
import { appendFileSync, existsSync, readFileSync, renameSync, rmSync, statSync } from 'node:fs';
import { printableLine } from '../../protocol/formatting/printable.ts';
import { logFile } from './service-client.ts';

const fileBytesMax = 2 * 2 ** 20;
/** Lines may quote requests, so none is kept for longer than twice this time. */
const fileMsMax = 7 * 86_400_000;

export const previousLogFile = () => `${logFile()}.1`;

export function openServiceLog(onLine?: (line: string) => void) {
  const file = logFile();
  const previous = previousLogFile();
  const text = existsSync(file) ? readFileSync(file, 'utf8') : '';
  let bytes = Buffer.byteLength(text);
  let firstAtMs = Date.parse(text.slice(0, 24)) || Date.now();

  function rotate(): void {
    const isTooOld = bytes > 0 && Date.now() - firstAtMs > fileMsMax;
    if (bytes > fileBytesMax || isTooOld) {
      const isPresent = existsSync(file);
      bytes = 0;
      firstAtMs = Date.now();
      if (isPresent) renameSync(file, previous);
    }
    const changedAtMs = statSync(previous, { throwIfNoEntry: false })?.mtimeMs ?? Date.now();
    if (Date.now() - changedAtMs > fileMsMax) rmSync(previous);
  }

  function append(line: string): void {
    try {
      rotate();
      appendFileSync(file, line, { mode: 0o600 });
      bytes += Buffer.byteLength(line);
    } catch {
      // A full disk must not stop the service. The node reports it as a problem.
    }
  }

  setInterval(() => append(''), 3_600_000).unref();
  return (part: string, said: string): void => {
    const line = `${new Date().toISOString()}\t${part}\t${printableLine(said, 4_001)}`;
    append(`${line}\n`);
    onLine?.(line);
  };
}

/** Shortens a JSON line of the node's log. Other lines stay as they are. */
export function describeNodeLine(line: string): string {
  try {
    const { level: _level, time: _time, node: _node, msg, what, todo, ...facts } = JSON.parse(line);
    if (what !== undefined) return `${msg}: ${what} ${todo ?? ''}`.trim();
    return [msg, ...Object.entries(facts).map(([name, value]) => `${name}=${JSON.stringify(value)}`)].join(
      ' ',
    );
  } catch {
    return line;
  }
}

/** The reason in the last line of a node that stops, or `undefined` for any other line. */
export function describeFatalLine(line: string): string | undefined {
  if (!/^\{"level":(60|"fatal")/.test(line)) return undefined;
  try {
    const { msg, error } = JSON.parse(line);
    return String(error ?? msg).replace(/^AMP-\d+ /, '');
  } catch {
    // The line was cut.
    return undefined;
  }
}
