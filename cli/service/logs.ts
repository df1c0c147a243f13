/** `ampmesh logs`. */
import { existsSync, readFileSync, statSync, watchFile } from 'node:fs';
import { accessOf, listLocalNodes } from '../../node/local/local-nodes.ts';
import { AmpError } from '../../protocol/errors.ts';
import { suggest } from '../../protocol/formatting/suggest.ts';
import { askService, logFile } from '../../server/service/service-client.ts';
import { readServiceState, reservedNames } from '../../server/service/service-file.ts';
import { previousLogFile } from '../../server/service/service-log.ts';
import { hasDeployHosts } from '../deploy/has-hosts.ts';
import { note, print } from '../terminal/screen.ts';
import { chooseLines } from './choose-lines.ts';

const pollMs = 250;
const linesDefault = 100;

export async function showLogs(
  name: string | undefined,
  flags: { readonly follow?: boolean; readonly lines?: string },
): Promise<void> {
  const count = Number(flags.lines ?? linesDefault);
  if (flags.lines !== undefined && !/^\d+$/.test(flags.lines)) {
    throw new AmpError('AMP-1502', `--lines must be a whole number, not "${flags.lines}".`);
  }
  if (name !== undefined && (await showDeployedLogs(name, count, flags.follow === true))) return;
  if (!existsSync(logFile())) {
    throw new AmpError(
      'AMP-1503',
      'The service has not run on this machine.',
      {},
      undefined,
      'Run "ampmesh up".',
    );
  }
  const read = (file: string) => (existsSync(file) ? readFileSync(file) : Buffer.alloc(0));
  const select = (...pieces: readonly Buffer[]) =>
    Buffer.concat(pieces)
      .toString()
      .split('\n')
      .filter((line) => line !== '' && (name === undefined || line.split('\t')[1] === name));
  let inode = statSync(logFile()).ino;
  let current = read(logFile());
  const earlier = select(read(previousLogFile()), current);
  if (name !== undefined && earlier.length === 0) refuseUnknownName(name);
  if (earlier.length === 0) note(`The log has no lines${name === undefined ? '' : ` of "${name}"`}.`);
  const shown =
    flags.lines === undefined
      ? chooseLines(earlier, count)
      : { lines: earlier.slice(Math.max(0, earlier.length - count)), skippedCount: 0 };
  if (shown.skippedCount > 0) {
    note(`${shown.skippedCount} routine lines are left out. Use --lines to see them.`);
  }
  shown.lines.forEach(printLogLine);
  if (flags.follow !== true) return;
  watchFile(logFile(), { interval: pollMs }, ({ ino }) => {
    if (ino === 0) return;
    const shownBytes = current.length;
    const now = read(logFile());
    const fresh =
      ino === inode ? [now.subarray(shownBytes)] : [read(previousLogFile()).subarray(shownBytes), now];
    inode = ino;
    current = now;
    select(...fresh).forEach(printLogLine);
  });
}

/** @throws AmpError AMP-1502 */
function refuseUnknownName(name: string): void {
  const known = [...reservedNames, ...Object.keys(readServiceState().parts)];
  if (known.includes(name)) return;

  throw new AmpError(
    'AMP-1502',
    `This machine has no part "${name}", and you see no deployment of that name.${suggest(name, known)}`,
    {},
    undefined,
    '"ampmesh status" lists both. Only its deployer and its hosts can read the log of a deployment.',
  );
}

/** Returns false unless `name` is a deployment. A part of this machine with that name comes first. */
async function showDeployedLogs(name: string, count: number, isFollowing: boolean): Promise<boolean> {
  const isLocal =
    reservedNames.includes(name) || (await askService())?.parts.some((part) => part.name === name);
  const localNodes = isLocal ? [] : listLocalNodes();
  const [node] = localNodes;
  if (node === undefined || !(await hasDeployHosts(accessOf(node, 'agent', undefined)))) return false;
  return (await import('../deploy/show-deployments.ts')).showReplicaLogs(name, count, isFollowing);
}

export function printLogLine(line: string): void {
  const [time = '', part, text] = line.split('\t');
  print(`${new Date(time).toLocaleString('sv')} ${part}: ${text}`);
}
