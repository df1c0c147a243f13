/** A lesson is a short text that names the files on which it rests. The same text is a file in a folder and a claim. */
import { hash } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { tryGit } from '../../../apps/build/git/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { toInnerPath, type Workspace } from '../workspace.ts';

export interface Citation {
  readonly path: string;
  readonly line: string;
}

/** `unchecked` means that the lesson cites another repository. */
export type CitationState = 'valid' | 'changed' | 'unchecked';

export const citationsMax = 4;
const citedLinesMax = 99;
const fileBytesMax = 2 ** 20;
/** The path, then the repository, the number of lines (0 for all), their digest, and the digest of the file before the fix. */
const citationPattern = /^Rests on (.+) \[(\w+):(\d{1,2}):(\w+):(\w*)\]$/gm;

/** Ignores white space, which line endings, formatters and the split into passages change. */
export const digestOf = (text: string) => hash('sha256', text.replaceAll(/\s+/g, '')).slice(0, 12);

export const withoutDigests = (text: string) => text.replaceAll(citationPattern, 'Rests on $1').trim();

const idOf = ({ repository, root }: Workspace) => digestOf(repository ?? root);

/** Cites `PATH`, `PATH:LINE` or `PATH:FIRST-LAST`. @throws AmpError AMP-1502 */
export async function cite(workspace: Workspace, given: string): Promise<Citation> {
  const [, named = '', first, last = first] = /^(.+?)(?::(\d+)(?:-(\d+))?)?$/.exec(given) ?? [];
  const path = toInnerPath(workspace, named);
  const lines = readLines(workspace, named);
  if (path === undefined || lines === undefined) {
    throw new AmpError(
      'AMP-1502',
      `${named} does not exist in ${workspace.root}, or is not a file of up to 1 MiB.`,
    );
  }

  const cited = first === undefined ? lines : lines.slice(Number(first) - 1, Number(last));
  const count = first === undefined ? 0 : cited.length;
  if (cited.join('').trim() === '' || count > citedLinesMax) {
    throw new AmpError(
      'AMP-1502',
      `${given} must name 1 to ${citedLinesMax} lines with text, or a whole file.`,
    );
  }

  // A colleague who needs the lesson may not have the fix yet.
  const show = (commit: string) => tryGit(workspace.root, ['cat-file', 'blob', `${commit}:${path}`]);
  const before = workspace.repository && ((await show('@{upstream}')) ?? (await show('HEAD')));
  const fields = [idOf(workspace), count, digestOf(cited.join('')), before && digestOf(before)];
  return { path, line: `Rests on ${path} [${fields.join(':')}]` };
}

/** Cited lines may have moved within their file. */
export function checkCitations(workspace: Workspace, text: string): CitationState {
  const citations = [...text.matchAll(citationPattern)].slice(-citationsMax);
  if (citations.some((match) => match[2] !== idOf(workspace))) return 'unchecked';

  const isValid = citations.every(([, path = '', , count, digest, before]) => {
    const lines = readLines(workspace, path);
    if (lines === undefined) return false;
    if ([digest, before].includes(digestOf(lines.join('')))) return true;
    return (
      count !== '0' &&
      lines.some((_, at) => digestOf(lines.slice(at, at + Number(count)).join('')) === digest)
    );
  });
  return isValid ? 'valid' : 'changed';
}

/** The path may come from a peer. */
function readLines(workspace: Workspace, path: string): readonly string[] | undefined {
  try {
    const file = join(workspace.root, toInnerPath(workspace, path) ?? '');
    const info = statSync(file);
    return info.isFile() && info.size <= fileBytesMax ? readFileSync(file, 'utf8').split('\n') : undefined;
  } catch {
    // A file that cannot be read supports no lesson.
    return undefined;
  }
}
