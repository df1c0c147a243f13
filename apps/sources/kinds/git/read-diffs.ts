/** Asks git for the lines that commits changed. They are not masked yet. */
import { type Commit, logWords } from './read-history.ts';
import { type Repository, splitOutput, streamGit } from './run-git.ts';

export interface ChangedLine {
  readonly sign: '-' | '+';
  readonly number: number;
  text: string;
}

export interface Diff {
  readonly hash: string;
  readonly file: string;
  /** The version before, and the version after. A submodule has none. */
  readonly versions:
    | Readonly<Record<ChangedLine['sign'], { readonly blob: string; readonly file: string }>>
    | undefined;
  readonly lines: ChangedLine[];
}

const diffWords = [
  '--format=%x00%H',
  '-U0',
  '--inter-hunk-context=0',
  '--full-index',
  '--no-ext-diff',
  '--no-textconv',
  '--no-prefix',
  '--submodule=short',
];
const escapes: Readonly<Record<string, string>> = {
  a: '\x07',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
};

/** Yields only the files that the commits' `changes` name. A binary file and a pure rename have no diff. */
export async function* readDiffs(repository: Repository, commits: readonly Commit[]): AsyncGenerator<Diff> {
  const byHash = new Map(
    commits.filter(({ changes }) => changes.length > 0).map((commit) => [commit.hash, commit]),
  );
  if (byHash.size === 0) return;
  const output = streamGit(repository, [...logWords, ...diffWords], [...byHash.keys()]);
  const numbers = { '-': 0, '+': 0 };
  let hash = '';
  let shared = new Set<string | undefined>();
  let header = '';
  let diff: Diff | undefined;

  for await (const lines of splitOutput(output, '\n')) {
    for (const line of lines) {
      const sign = line[0];
      if (sign === '\0' || line.startsWith('diff --git ')) {
        if (diff?.lines.length) yield diff;
        diff = undefined;
        header = '';
      }

      if (sign === '\0') {
        hash = line.slice(1);
        shared = new Set(byHash.get(hash)!.changes.flatMap(({ file, oldFile }) => [file, oldFile]));
      } else if (sign === '@') {
        diff ??= parseHeader(hash, header);
        const [, before, after] = /^@@ -(\d+)\S* \+(\d+)/.exec(line)!;
        numbers['-'] = Number(before);
        numbers['+'] = Number(after);
      } else if (diff === undefined) header += `${line}\n`;
      else if (
        (sign === '-' || sign === '+') &&
        shared.has(diff.file) &&
        shared.has((diff.versions?.[sign] ?? diff).file)
      ) {
        diff.lines.push({ sign, number: numbers[sign], text: line.slice(1) });
        numbers[sign] += 1;
      }
    }
  }
  if (diff?.lines.length) yield diff;
}

function parseHeader(hash: string, header: string): Diff {
  const [, before = '', after = ''] = /\nindex (\w+)\.\.(\w+)/.exec(header) ?? [];
  // Captures the paths in the lines `--- a/old` and `+++ b/new`.
  const [, oldName = '', newName = ''] = /\n--- ([^\t\n]*)\t?\n\+\+\+ ([^\t\n]*)/.exec(header) ?? [];
  const file = unquote(newName === '/dev/null' ? oldName : newName);
  const isSubmodule = /\n(?:index \S+|\w+ file mode) 160000\n/.test(header);
  const versions = { '-': { blob: before, file: unquote(oldName) }, '+': { blob: after, file } };
  return { hash, file, versions: isSubmodule ? undefined : versions, lines: [] };
}

function unquote(name: string): string {
  if (!name.startsWith('"')) return name;
  return name
    .slice(1, -1)
    .replaceAll(/\\(\d{3}|.)/g, (_, code: string) =>
      code.length === 3 ? String.fromCharCode(Number.parseInt(code, 8)) : (escapes[code] ?? code),
    );
}
