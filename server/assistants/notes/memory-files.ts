/** Keeps masked copies of an assistant's own memory files for one project in the shared folder of notes. */
import { existsSync, globSync, lstatSync, readFileSync, rmSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { maskCredentials } from '../../../apps/masking/credentials.ts';
import { writePrivateFile } from '../../../node/local/private-file.ts';
import type { Adapter } from '../adapters/adapter.ts';
import type { Consent } from '../consent.ts';
import { findWithholding, type Workspace } from '../workspace.ts';
import { digestOf } from './lesson.ts';
import { noteBytesMax, notesFolder } from './note-folders.ts';

interface MemoryFilesInit {
  readonly product: string;
  readonly adapter: Adapter;
  readonly consent: Consent;
  readonly workspace: Workspace;
  onProblem(problem: unknown): void;
}

export const memoryCopiesFolder = (product: string) => notesFolder('shared', `memory-${product}`);

/** The path of the transcript shows where the assistant keeps its files. The transcript itself is not read. */
export async function copyMemoryFiles(init: MemoryFilesInit, transcript: string | undefined): Promise<void> {
  const { product, adapter, consent, workspace, onProblem } = init;
  // `mcp install` makes this folder, and deletes it when the owner withdraws consent, even while a window is open.
  if (!consent.shares.has('memory') || !transcript || !existsSync(memoryCopiesFolder(product))) return;

  const { root } = workspace;
  const folder = join(memoryCopiesFolder(product), `${basename(root)}-${digestOf(root)}`);
  const files =
    findWithholding(workspace) === undefined ? (adapter.listMemoryFiles?.(transcript, root) ?? []) : [];
  const outdated = new Set(globSync('*.md', { cwd: folder }));

  for (const { path, select = (whole: string) => whole } of files) {
    const name = basename(path);
    const refusal = findRefusal(path);
    if (refusal !== undefined) {
      onProblem(`A memory file is not shared: ${refusal}.`);
      continue;
    }

    const text = await maskCredentials(select(readFileSync(path, 'utf8')));
    if (text.trim() === '') continue;
    const hasCopy = outdated.delete(name);
    if (!hasCopy || readFileSync(join(folder, name), 'utf8') !== text) {
      writePrivateFile(join(folder, name), text);
    }
  }

  for (const name of outdated) rmSync(join(folder, name), { force: true });
}

function findRefusal(path: string): string | undefined {
  const info = lstatSync(path);
  if (!info.isFile() || info.size > noteBytesMax) return `${path} is a link, or is larger than 256 KiB`;
  return findWithholding({ root: dirname(path) }, basename(path));
}
