/** `ampmesh access`: the access log of this machine's shared folders, and changes to their audience. */

import { globSync } from 'node:fs';
import { type Command, Option } from 'commander';
import { accessColumns, describeAccess, describeRule } from '../../apps/documents/client/index.ts';
import { readAccess } from '../../apps/documents/host/access-log.ts';
import {
  readAudienceFile,
  readAudienceFlag,
  writeAudienceFile,
} from '../../apps/documents/host/audience-file.ts';
import { folderOfAgent } from '../../apps/host/agent-home.ts';
import { listSharedFolders } from '../../apps/host/release/registry.ts';
import { reasonOf } from '../../client/connection/index.ts';
import { countOf } from '../../protocol/count-of.ts';
import { AmpError } from '../../protocol/errors.ts';
import { describeUnknownNames, resolveMachines } from '../check-names.ts';
import type { NodeChoice } from '../find-nodes.ts';
import { readSpanMs, readWhole } from '../jobs/as-person.ts';
import { addNodeFlags } from '../node-flags.ts';
import { showMinute } from '../operator-calls.ts';
import { json, note, print, table } from '../screen.ts';

interface LogFlags {
  readonly since?: string;
  readonly person?: string;
  readonly limit: string;
  readonly json?: boolean;
}

interface SetFlags extends NodeChoice {
  readonly force?: boolean;
  readonly with?: string;
  readonly readers?: string;
  readonly hosted?: 'allow' | 'forbid';
  readonly open?: boolean;
}

export function addAccessCommand(program: Command): void {
  const access = program
    .command('access')
    .summary('see who has read your shared folders, and change who may')
    .addHelpText(
      'before',
      'Examples:\n  ampmesh access log payroll --since 7d\n  ampmesh access set payroll --with finance,dana\n\nRun it on the machine that shares the folder. See docs/private-folders.md.\n',
    );
  access
    .command('log [name]', { isDefault: true })
    .summary('show who searched or read, when, and which files and pages were sent')
    .option('--since <time>', 'show only this much of the past, such as 12h or 7d')
    .option('--person <name>', 'show only the requests of this person')
    .option('--limit <count>', 'number of questions for each folder', '50')
    .option('--json', 'print JSON, with every single request')
    .action(showLog);
  addNodeFlags(access.command('set <name>'))
    .summary('change who may read a shared folder; it applies at once')
    .option('--with <names>', 'the people, groups and DIDs that may search the folder, separated by commas')
    .option(
      '--readers <names>',
      'the machines, people or groups whose LLMs may read it, besides yours and those of the person who asks',
    )
    .addOption(
      new Option('--hosted <rule>', 'whether hosted models may read it').choices(['allow', 'forbid']),
    )
    .addOption(
      new Option('--open', 'let the whole mesh read the folder').conflicts(['with', 'readers', 'hosted']),
    )
    .option('--force', 'accept new names that the mesh does not know, or while no node is reachable')
    .action(set);
}

/** `payroll` and `dana/payroll` stand for `payroll-0` and any further instance. */
function findFolders(given: string | undefined): readonly string[] {
  const wanted = given?.replace(/^[^/]+\//, '');
  const all = listSharedFolders();
  const found = all.filter((name) => [undefined, name, name.replace(/-\d+$/, '')].includes(wanted));
  if (found.length > 0) return found;
  const problem = all.length === 0 ? 'no folder' : `no folder "${wanted}", only ${all.join(', ')}`;
  throw new AmpError('AMP-1502', `This machine shares ${problem}.`);
}

function showLog(name: string | undefined, flags: LogFlags): void {
  const limit = readWhole('--limit', flags.limit)!;
  if (limit < 1) throw new AmpError('AMP-1502', '--limit must be at least 1.');
  const sinceMs = Math.max(0, Date.now() - (readSpanMs('--since', flags.since) ?? Infinity));
  const folders = findFolders(name).map((one) => readAccess(one, { limit, sinceMs, person: flags.person }));
  if (flags.json === true) return print(json(folders));
  for (const folder of folders) {
    const rows = describeAccess(folder.entries, showMinute);
    print(`${folder.name} ${describeRule(folder.rule)}.`);
    print(
      rows.length === 0
        ? `No requests${flags.person === undefined ? '' : ` by the name "${flags.person}". \`ampmesh people\` lists the names`}.`
        : table([...accessColumns], rows),
      '',
    );
    if (folder.hasMore) note('Earlier entries are not shown. Raise --limit.');
    if (folder.damagedCount > 0) note(`${countOf(folder.damagedCount, 'damaged line')} could not be read.`);
  }
}

/** `ampmesh remove` deletes the index, and keeps the rule and the log. */
const isRemoved = (owner: string) => globSync('documents-*.db', { cwd: folderOfAgent(owner) }).length === 0;

async function set(name: string, flags: SetFlags): Promise<void> {
  const readers = await resolveMachines(flags.readers, flags);
  for (const owner of findFolders(name)) {
    if (isRemoved(owner) && flags.open !== true && flags.force !== true) {
      const others = listSharedFolders().filter((one) => !isRemoved(one));
      throw new AmpError(
        'AMP-1502',
        `Nothing was changed, because ${name} was removed. This machine shares ${others.join(', ') || 'no folder'}.`,
      );
    }
    const { given, rule: before } = readAudienceFile(folderOfAgent(owner))!;
    const rule = {
      audience: readAudienceFlag('--with', flags.with) ?? before.audience,
      readers: readAudienceFlag('--readers', readers) ?? before.readers,
      allowsHosted: flags.hosted === undefined ? before.allowsHosted : flags.hosted === 'allow',
    };
    if (rule.audience === undefined && flags.open !== true)
      throw new AmpError('AMP-1502', `${owner} is open to the whole mesh. Make it private with --with.`);
    const added = (['audience', 'readers'] as const).flatMap(
      (field) => rule[field]?.filter((one) => !before[field]?.includes(one)) ?? [],
    );
    // Taking access away must work without a node.
    if (flags.force !== true) await checkNames(added, flags);
    const [options, chosen] = flags.open === true ? [{}, {}] : [given, rule];
    writeAudienceFile(folderOfAgent(owner), options, chosen);
    print(`${owner} ${describeRule(chosen)}.`);
  }
}

/** @throws AmpError AMP-1502 for a name that would give nobody access */
async function checkNames(names: readonly string[], flags: NodeChoice): Promise<void> {
  const problem = await describeUnknownNames(names, flags).catch(
    (error: unknown) => `The new names cannot be checked. ${reasonOf(error)}`,
  );
  if (problem !== undefined)
    throw new AmpError('AMP-1502', `Nothing was changed. ${problem} --force skips this check.`);
}
