/** `ampmesh link|backup|restore|compact|purge|forget`: node maintenance. */

import { cpSync, existsSync, readFileSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { type Command, Option } from 'commander';
import { folderOfAgents } from '../../apps/host/agent-home.ts';
import { homeFolder } from '../../node/local/home-folder.ts';
import { writePrivateFile } from '../../node/local/private-file.ts';
import type { Purged } from '../../node/maintenance/index.ts';
import type { NamedMachine, PeopleChanged } from '../../node/operator/index.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import { writeJoinLink } from '../../server/join-link.ts';
import { environmentFile, serviceFile } from '../../server/service/service-client.ts';
import { restoreDeployKeys } from '../backup/backup-deploy-keys.ts';
import {
  type BackupList,
  readBackupList,
  restoreAgents,
  restoreBackup,
  savedConfigFile,
  savedServiceFile,
  serviceFolder,
  writeBackup,
} from '../backup/backup-folder.ts';
import { findBackupSource } from '../backup/backup-source.ts';
import {
  callAsOperator,
  describeUnerased,
  type OperatorFlags,
  showMinute,
  withOperatorFlags,
} from '../connect/operator-calls.ts';
import { findJoinFacts, printSecret } from '../connect/own-node.ts';
import { exitCodes } from '../terminal/exit.ts';
import { command, json, note, print } from '../terminal/screen.ts';
import { showSize } from './doctor.ts';

export function addMaintenanceCommands(program: Command): void {
  const add = (name: string, summary: string, examples: string) =>
    program.command(name).summary(summary).addHelpText('before', `Examples:\n${examples}\n`);
  add(
    'link',
    'print the link that other machines use to join this mesh',
    '  ampmesh link > lab.link\n  ampmesh node --join lab.link      on the other machine',
  )
    .option('--node <name|url>', 'name or URL of a node that runs on this machine (env: AMPMESH_NODE)')
    .action(printLink);
  withOperatorFlags(
    add(
      'backup <folder>',
      'back up a node with its agents and all keys into a new folder, without stopping anything',
      '  ampmesh backup /backups/monday',
    ),
  )
    .addOption(new Option('--agents', 'has no effect, because every backup holds the agents').hideHelp())
    .action(backUp);
  add(
    'restore <folder>',
    "restore a node's data folder from a backup",
    '  ampmesh restore /backups/monday\n  ampmesh restore /backups/monday --data ./node',
  )
    .option(
      '--data <folder>',
      "folder to restore the data into. The folder must be empty or new (default: the node's original data folder)",
    )
    .option('--json', 'print JSON')
    .action(restore);
  withOperatorFlags(
    add(
      'compact',
      'reclaim unused disk space; the node pauses until the command has finished',
      '  ampmesh compact\n  ampmesh compact --history',
    ),
  )
    .option('--history', 'also delete old versions of the knowledge graph and archived Raft logs')
    .action(compact);
  withOperatorFlags(
    add(
      'purge',
      'erase all ended jobs that used a private folder from the files of every node',
      '  ampmesh purge',
    ),
  ).action(purge);
  withOperatorFlags(
    add(
      'forget <agent>',
      'remove an offline agent from its node, so that another agent can use its name',
      '  ampmesh forget python-counter',
    ),
  ).action(async (agent: string, flags: OperatorFlags) => {
    const done = await callAsOperator(flags, 'POST /upkeep', { chore: 'forget', agent });
    print(
      flags.json === true
        ? json(done)
        : `"${agent}" was removed: it can no longer be discovered, and its name is free. Lists may show it as away for up to a day.`,
    );
  });
}

async function printLink(flags: OperatorFlags): Promise<void> {
  printSecret(writeJoinLink(await findJoinFacts(flags)));
  note(
    'Unless the mesh is invite-only, anyone with this link can join it as a trusted machine. Treat it like a password.',
  );
}

async function backUp(given: string, flags: OperatorFlags): Promise<void> {
  const folder = resolve(given);
  const { name, files, atMs } = await writeBackup(folder, await findBackupSource(flags));
  const fileCount = Object.keys(files).length;
  if (flags.json === true) return print(json({ folder, name, atMs, fileCount }));
  print(
    `Wrote ${countOf(fileCount, 'file')} to ${folder}. They contain this machine's keys and secrets, so keep them private. Shared folders are not included. To restore them:`,
    command('ampmesh', 'restore', folder),
  );
}

async function restore(
  folder: string,
  flags: { readonly data?: string; readonly json?: boolean },
): Promise<void> {
  const list = readBackupList(folder);
  const data = resolve(flags.data ?? list.data);
  await restoreBackup(folder, list, data);
  const skipped = restoreAgents(data, folderOfAgents());
  if (skipped.length > 0) {
    note(`These agents exist on this machine and were not replaced: ${skipped.join(', ')}.`);
  }
  for (const warning of restoreDeployKeys(data, folder)) note(`Warning: ${warning}`);
  // Restore the settings file only if it is missing.
  if (list.config !== undefined && data === list.data && !existsSync(list.config)) {
    cpSync(join(data, savedConfigFile), list.config);
  }
  const isServiceReady = restoreService(list, data);
  if (flags.json === true) return print(json({ data, name: list.name, atMs: list.atMs }));
  const config =
    list.config === undefined
      ? []
      : ['--config', existsSync(list.config) ? list.config : join(data, savedConfigFile)];
  print(
    `Restored "${list.name}" as of ${showMinute(list.atMs)} to ${data}.`,
    'Until it reaches another node, the restored node accepts tokens that were revoked after the backup. Revoke again those that no other node knows.',
    'If it was the only keeper, unfinished tasks and workflow steps run again. A batch with effects waits for "ampmesh run retry --force".',
    `The restored node has the same identity as the original, so never run both. Start it with this command${isServiceReady ? '' : ', and add any flags that the original had'}:`,
    isServiceReady ? command('ampmesh', 'up') : command('ampmesh', 'node', ...config, '--data', data),
  );
}

/** Puts the service's state file back if it is missing. Returns whether `ampmesh up` now starts what was backed up. */
function restoreService(list: BackupList, data: string): boolean {
  if (list.service === undefined) return false;
  const saved = join(data, savedServiceFile);
  const text = readFileSync(saved, 'utf8');
  const isInPlace = data === list.data && list.service === serviceFile();
  const files = join(data, serviceFolder);
  if (isInPlace && !existsSync(serviceFile())) {
    writePrivateFile(serviceFile(), text);
    // With this copy, the service knows that it has run. The service therefore keeps the grants of an earlier release.
    writePrivateFile(homeFolder('service', 'last-valid.yaml'), text);
    if (existsSync(files)) cpSync(files, homeFolder(), { recursive: true, force: false });
    rmSync(files, { recursive: true, force: true });
  }
  const isReady = isInPlace && readFileSync(serviceFile(), 'utf8') === text;
  if (!isReady) note(`${serviceFile()} was not changed. What the service ran is listed in ${saved}.`);
  if (existsSync(files)) {
    note(`Its secrets are in ${join(files, 'service.env')}.`);
  } else if (!existsSync(environmentFile())) {
    note(`This backup lacks ${environmentFile()}. Put the service's secrets there before you start it.`);
  }
  return isReady;
}

async function compact(flags: OperatorFlags & { readonly history?: boolean }): Promise<void> {
  type Done = Record<'bytesBefore' | 'bytesAfter' | 'fileCount' | 'agentCount' | 'frameCount', number>;
  const done = await callAsOperator<Done & { keptEpochCount?: number }>(flags, 'POST /upkeep', {
    chore: 'compact',
    history: flags.history,
  });
  if (flags.json === true) return print(json(done));
  print(
    `From ${showSize(done.bytesBefore)} to ${showSize(done.bytesAfter)}. Removed: ${countOf(done.fileCount, 'old file')}, ${countOf(done.agentCount, 'stale agent')}, ${countOf(done.frameCount, 'frame')} of history.`,
  );
  if (done.keptEpochCount) {
    print('Some history was kept, because it holds lost writes. "ampmesh doctor" lists them.');
  } else if (flags.history && done.frameCount === 0) {
    print(
      'Retracted claims and the earlier values of facts stay in the graph. The setting keepGraphDays deletes them.',
    );
  }
}

async function purge(flags: OperatorFlags): Promise<void> {
  const done = await callAsOperator<Purged & PeopleChanged & { readonly removed?: readonly NamedMachine[] }>(
    flags,
    'POST /upkeep',
    { chore: 'purge' },
  );
  if (done.runningCount + done.unheard.length > 0) process.exitCode = exitCodes.failure;
  if (flags.json === true) return print(json(done));
  print(`This node erased ${countOf(done.erasedCount, 'private job')} and rewrote its databases.`);
  if (done.runningCount > 0) {
    print(`It left ${countOf(done.runningCount, 'running private job')} alone. Run the command again later.`);
  }
  if (done.unheard.length === 0) print('All other current members of the mesh have done the same.');
  if (done.removed?.length) print(describeUnerased(done.removed));
  for (const { did, name = `…${did.slice(-8)}`, why } of done.unheard) {
    print(
      why === 'silent'
        ? `${name} did not reply. Run the command again when it is back.`
        : `${name} is not purged: a private job runs there, or this node is not its operator. Run the command there.`,
    );
  }
  note(
    'Not changed: jobs that used only open folders, the index of a stopped `share`, backups, saved answers, and the logs of LLM servers.',
  );
}
