/** Recognises the confidential files that ampmesh itself writes: a node's data, and private answers. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** Whether this is a node's data folder or its backup. Both hold the node's keys and tokens. */
export function isNodeFolder(folder: string): boolean {
  const has = (name: string) => existsSync(join(folder, name));
  return has('node.sqlite') && (has('token') || has('agent-token'));
}

/** The entries of `folder` that `ask --out` has written for a private job. */
export function listPrivateAnswers(folder: string): readonly string[] {
  const names = existsSync(`${folder}/.`) ? readdirSync(folder) : [];
  // A result's files get a number if the folder has other files with their names.
  if (!names.some((name) => /^answer(-\d+)?\.md$/.test(name))) return [];
  return names
    .filter((name) => /^job(-\d+)?\.json$/.test(name))
    .flatMap((name) => listPrivateResult(folder, name));
}

/** The entries of `folder` that belong to the result with this summary, if its job was private. */
function listPrivateResult(folder: string, summary: string): readonly string[] {
  const text = readFileSync(join(folder, summary), 'utf8');
  if (!text.includes('"privateOwners"')) return [];
  try {
    return (JSON.parse(text) as { written: string[] }).written.map((path) => path.split('/')[0]!);
  } catch {
    // The summary is incomplete or was edited.
    return [summary, 'answer.md', 'certificate.json'];
  }
}
