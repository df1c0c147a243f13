/** `ampmesh share` and `whoami`. */

import { basename, resolve } from 'node:path';
import type { Command } from 'commander';
import { listLocalNodes } from '../../node/local/local-nodes.ts';
import { findNodes, type NodeChoice } from '../connect/find-nodes.ts';
import { openPersonKey } from '../connect/person-key.ts';
import { addFolderFlags, type FolderFlags, readFolderFlags } from '../flags/folder-flags.ts';
import { addNodeFlags } from '../flags/node-flags.ts';
import { print } from '../terminal/screen.ts';

export function addDocumentCommands(program: Command): void {
  addFolderFlags(addNodeFlags(program.command('share')))
    .argument(
      '<folder>',
      'a folder with Markdown, text, HTML, PDF, Word, spreadsheet, slide or source code files',
    )
    .summary('let the mesh search a folder; the files stay on this machine')
    .addHelpText(
      'before',
      'Examples:\n  ampmesh share ./contracts       serves passages until Ctrl-C; see docs/asking.md#search-documents\n  ampmesh add ./contracts         keeps the folder shared, also after a reboot\n',
    )
    .option(
      '--name <name>',
      'name of the shared folder in the mesh. ampmesh appends a number, so "handbook" becomes "handbook-0" (default: the name of the folder)',
    )
    .option('--force', 'accept an exclusion that matches no file yet')
    .action(share);
  program
    .command('whoami')
    .summary('print your id (DID), so that others can share documents with you')
    .addHelpText('before', 'Examples:\n  ampmesh whoami\n')
    .action(async () => print((await openPersonKey()).did));
}

async function share(given: string, flags: FolderFlags & NodeChoice): Promise<void> {
  const { checkFolder } = await import('../../apps/sources/folder/serve-folder.ts');
  const { createShareKind } = await import('../../apps/launch/folder/share-kind.ts');
  const { runAgentsOf } = await import('./agent.ts');
  const folder = checkFolder(resolve(given));
  const name =
    basename(folder)
      .replaceAll(/^[^\p{L}\p{N}]+|[^\p{L}\p{N} ._-]/gu, '')
      .slice(0, 56) || 'documents';
  const readers = await (await import('../flags/check-names.ts')).resolveMachines(flags.readers, flags);
  const { share = 'passages', ...options } = await readFolderFlags({ ...flags, readers }, folder);
  if (options.with === undefined && !flags.open) await refuseNewOpenShare(flags.name ?? name, folder, flags);
  const knowledge = { folder, share, ...options } as const;
  await runAgentsOf([createShareKind(name, knowledge)], flags, {
    first: 0,
    count: 1,
    seconds: undefined,
  });
}

/** A share that has run before keeps its rule. Without any node, the command starts one for itself. */
async function refuseNewOpenShare(name: string, folder: string, flags: NodeChoice): Promise<void> {
  const { hasAudienceFile } = await import('../../apps/documents/host/audience-file.ts');
  const { folderOfAgent } = await import('../../apps/host/agent-home.ts');
  const { refuseOpenShare, wouldBeOpen } = await import('../../server/service/open-shares.ts');

  const hasNode = (flags.node ?? process.env.AMPMESH_NODE) !== undefined || listLocalNodes().length > 0;
  if (!hasNode || hasAudienceFile(folderOfAgent(`${name}-0`)) || !wouldBeOpen(name, folder)) return;
  await refuseOpenShare(name, findNodes({ ...flags, json: true }, 'operator')[0]!);
}
