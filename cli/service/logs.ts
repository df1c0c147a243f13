/** `ampmesh logs`. */
import { existsSync, readFileSync, statSync, watchFile } from 'node:fs';
import { AmpError } from '../../protocol/errors.ts';
import { logFile } from '../../server/service/service-client.ts';
import { previousLogFile } from '../../server/service/service-log.ts';
import { note, print } from '../screen.ts';

const pollMs = 250;

export function showLogs(
  name: string | undefined,
  flags: { readonly follow?: boolean; readonly lines: string },
): void {
  if (!/^\d+$/.test(flags.lines))
    throw new AmpError('AMP-1502', `--lines must be a whole number, not "${flags.lines}".`);
  if (!existsSync(logFile()))
    throw new AmpError(
      'AMP-1503',
      'The service has not run on this machine.',
      {},
      undefined,
      'Run "ampmesh up".',
    );
  const read = (file: string) => (existsSync(file) ? readFileSync(file) : Buffer.alloc(0));
  const select = (...pieces: readonly Buffer[]) =>
    Buffer.concat(pieces)
      .toString()
      .split('\n')
      .filter((line) => line !== '' && (name === undefined || line.split('\t')[1] === name));
  let [inode, current] = [statSync(logFile()).ino, read(logFile())];
  const earlier = select(read(previousLogFile()), current);
  if (earlier.length === 0) note(`The log has no lines${name === undefined ? '' : ` of "${name}"`}.`);
  earlier.slice(Math.max(0, earlier.length - Number(flags.lines))).forEach(printLogLine);
  if (flags.follow !== true) return;
  watchFile(logFile(), { interval: pollMs }, ({ ino }) => {
    if (ino === 0) return;
    const [shownBytes, now] = [current.length, read(logFile())];
    const fresh =
      ino === inode ? [now.subarray(shownBytes)] : [read(previousLogFile()).subarray(shownBytes), now];
    [inode, current] = [ino, now];
    select(...fresh).forEach(printLogLine);
  });
}

export function printLogLine(line: string): void {
  const [time = '', part, text] = line.split('\t');
  print(`${new Date(time).toLocaleString('sv')} ${part}: ${text}`);
}
