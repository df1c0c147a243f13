/** Prints the first time of each given log, as ampmesh and lnav read it, in the local zone. Run it with node. */
import { execFileSync } from 'node:child_process';
import { statSync } from 'node:fs';
import { openText } from '../../../apps/sources/kinds/log/open-text.ts';
import { chooseLogFormat, readTimes } from '../../../apps/sources/kinds/log/read-log.ts';

function readOwn(path: string): string | undefined {
  const text = openText(path);
  const { since } = readTimes(
    text.head,
    text.head,
    chooseLogFormat(text, { modifiedAtMs: statSync(path).mtimeMs }),
  );
  text.close();
  // Swedish dates have lnav's form.
  return since === undefined ? undefined : new Date(since).toLocaleString('sv');
}

function readWithLnav(path: string): string | undefined {
  const words = ['-n', '-c', ';SELECT log_time FROM all_logs LIMIT 1', path];
  const output = execFileSync('lnav', words, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] });
  return /^\s*log_time\s+(\S+ [\d:]{8})/.exec(output)?.[1];
}

for (const path of process.argv.slice(2)) {
  const own = readOwn(path) ?? 'none';
  const other = readWithLnav(path) ?? 'none';
  console.log([own === other ? 'equal' : 'differs', own, other, path].join('\t'));
}
