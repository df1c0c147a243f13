/** The files beside the cases of `ampmesh eval` and `ampmesh trial`: attachments and document folders. */
import { readdirSync, statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { type EvalCase, parseCases } from '../../analysis/cases.ts';
import { checkAttachments } from '../../apps/documents/files/attachments.ts';

/** @throws AmpError AMP-1502 for invalid cases, or for a file that cannot be attached */
export function readCases(path: string): readonly EvalCase[] {
  const cases = parseCases(path);
  const isFolder = (path: string) => statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
  for (const { attach } of cases) checkAttachments(attach.filter((path) => !isFolder(path)));
  return cases;
}

/** The folders `owner-*` beside the cases, in the order of their numbers. Without any, every folder there counts. */
export function listOwnerFolders(path: string): readonly string[] {
  const folder = statSync(path).isDirectory() ? path : dirname(path);
  const all = readdirSync(folder, { withFileTypes: true }).filter(
    (entry) => entry.isDirectory() && !/^(\.|ampmesh-eval$)/.test(entry.name),
  );
  const owners = all.filter(({ name }) => name.startsWith('owner-'));
  return (owners.length > 0 ? owners : all)
    .map(({ name }) => resolve(folder, name))
    .sort((a, b) => a.localeCompare(b, 'en', { numeric: true }));
}
