/** Reads the hosts of a cluster from the command line and from a host file, with ranges as in Slurm and pdsh. */
import { readFileSync } from 'node:fs';
import { AmpError } from '../../../protocol/errors.ts';
import { decodeSavedText } from '../../../protocol/text/index.ts';

const hostsMax = 10_000;
const wrong = (what: string) => new AmpError('AMP-1502', what);

/** Each word is a list such as `login,node[01-16,20]`. @throws AmpError AMP-1502 */
export function listHosts(words: readonly string[], file?: string): string[] {
  const hosts = new Set<string>();
  for (const word of [...words, ...(file === undefined ? [] : readHostFile(file))]) {
    for (const [pattern] of word.matchAll(/(?:\[[^\]]*\]|[^,])+/g)) {
      for (const host of expand(pattern)) hosts.add(host);
      if (hosts.size > hostsMax) throw wrong(`A cluster has at most ${hostsMax} hosts.`);
    }
  }
  return [...hosts];
}

/** Takes each line's first word, so the files of MPI (`node1 slots=4`, `node1:4`) and of PBS work too. */
function readHostFile(file: string): readonly string[] {
  let text: string;
  try {
    text = decodeSavedText(readFileSync(file));
  } catch (cause) {
    throw new AmpError('AMP-1502', `The host file ${file} cannot be read.`, {}, cause);
  }
  const words = text.split('\n').flatMap((line) => /^\s*([^\s#]+)/.exec(line)?.[1] ?? []);
  if (words.length === 0) throw wrong(`The host file ${file} names no host.`);
  return words.map((word) => word.replace(/^([^:]+):\d+$/, '$1'));
}

function expand(pattern: string): readonly string[] {
  // Brackets with a colon hold an IPv6 address.
  const parts = pattern.split(/\[([^\]:]*)\]/);
  if (parts.some((part) => /[[\]]/.test(part.replace(/\[[^\]]*:[^\]]*:[^\]]*\]/, '')))) {
    throw wrong(`${pattern} is not a host or a range such as node[01-32].`);
  }
  return parts.reduce<readonly string[]>(
    (names, part, at) => {
      const endings = at % 2 === 0 ? [part] : part.split(',').flatMap((range) => listNumbers(range, pattern));
      if (names.length * endings.length > hostsMax) throw wrong(`A cluster has at most ${hostsMax} hosts.`);
      return names.flatMap((name) => endings.map((ending) => name + ending));
    },
    [''],
  );
}

/** The first number's leading zeros set the width. */
function listNumbers(range: string, pattern: string): readonly string[] {
  const [, first, last = first] = /^(\d{1,9})(?:-(\d{1,9}))?$/.exec(range) ?? [];
  const count = Number(last) - Number(first) + 1;
  // The count is NaN if the text is not a range.
  const isRange = count >= 1;
  if (!isRange) throw wrong(`${pattern} is not a host or a range such as node[01-32].`);
  return Array.from({ length: Math.min(count, hostsMax + 1) }, (_, step) =>
    String(Number(first) + step).padStart(first!.length, '0'),
  );
}
