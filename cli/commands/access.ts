/** `ampmesh access`: who may use this machine's parts, who has done so, and changes to that. */
import { existsSync } from 'node:fs';
import { type Command, Option } from 'commander';
import { accessColumns, describeAccess, describeRule } from '../../apps/documents/client/index.ts';
import { readAccess } from '../../apps/documents/host/access-log.ts';
import {
  readAudienceFile,
  readAudienceFlag,
  withTeam,
  writeAudienceFile,
} from '../../apps/documents/host/audience-file.ts';
import { folderOfAgent } from '../../apps/host/agent-home.ts';
import { listSharedFolders } from '../../apps/masking/registry.ts';
import { reasonOf } from '../../client/connection/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import type { RequestRow } from '../../protocol/privacy/index.ts';
import { isRemovedShare } from '../../server/access/list-resources.ts';
import {
  inheritedGrantsFile,
  readInheritedGrants,
  settleGrants,
} from '../../server/service/inherited-grants.ts';
import { isShare } from '../../server/service/part-kinds.ts';
import { serviceFile } from '../../server/service/service-client.ts';
import { editServiceFile, setPartFields } from '../../server/service/service-file.ts';
import { describeRequests, requestColumns } from '../../server/web-api/browser/access-rows.ts';
import { admitHosted } from '../access/hosted.ts';
import { planAudience } from '../access/planned-changes.ts';
import { refuseBreakingChange, show, test } from '../access/show.ts';
import { tighten } from '../access/tighten.ts';
import type { NodeChoice } from '../connect/find-nodes.ts';
import { callAsOperator, showMinute, withOperatorFlags } from '../connect/operator-calls.ts';
import { describeUnknownNames, resolveMachines } from '../flags/check-names.ts';
import { addNodeFlags } from '../flags/node-flags.ts';
import { readSpanMs, readWhole } from '../jobs/as-person.ts';
import { json, note, print, table } from '../terminal/screen.ts';

interface LogFlags extends NodeChoice {
  readonly since?: string;
  readonly person?: string;
  readonly all?: boolean;
  readonly limit: string;
}

interface SetFlags extends NodeChoice {
  readonly force?: boolean;
  readonly with?: string;
  readonly readers?: string;
  readonly hosted?: 'allow' | 'forbid';
  readonly open?: boolean;
  readonly team?: boolean;
}

export function addAccessCommand(program: Command): void {
  const access = program
    .command('access')
    .summary('see who may use your parts and who has, and change who may')
    .addHelpText(
      'before',
      'Examples:\n  ampmesh access show bob\n  ampmesh access log --person bob\n  ampmesh access log payroll --since 7d\n  ampmesh access set payroll --with finance,dana\n\nRun it on the machine that shares the part. See docs/access.md.\n',
    );
  withOperatorFlags(access.command('show [person]'))
    .summary('show what a person may use, serve, store and administer, and by which rule')
    .action(show);
  withOperatorFlags(access.command('test'))
    .summary('check the expectations in ~/.ampmesh/access.yaml, and exit with 1 unless all hold')
    .action(test);
  withOperatorFlags(access.command('tighten [machine]'))
    .summary(
      'after a preview, narrow what an upgrade has left open on this machine, or make another machine personal or serve-only',
    )
    .option('--person <name>', 'whose machine it is')
    .addOption(
      new Option(
        '--serve-only',
        'let machines such as web01, "web*" or role=db only answer from their own sources',
      ).conflicts(['person', 'undo']),
    )
    .option(
      '--label <label>',
      'with --serve-only: a label that they may have (default: their current ones). You can repeat this flag',
      (label: string, before: readonly string[] = []) => [...before, label],
    )
    .addOption(new Option('--undo', 'make the machine trusted again').conflicts('person'))
    .option('--yes', 'apply the change without asking')
    .action(tighten);
  withOperatorFlags(access.command('log [name]', { isDefault: true }))
    .summary('show who has used your folders, agents, models, tools and queues, and which files were sent')
    .option('--all', 'with --json: print { folders, requests } instead of only the list of folders')
    .option('--since <time>', 'show only this much of the past, such as 12h or 7d')
    .option('--person <name>', 'show only the requests of this person')
    .option('--limit <count>', 'number of questions for each folder, and of rows for the other parts', '50')
    .action(showLog);
  withOperatorFlags(access.command('hosted [names...]'))
    .summary('let the hosted models and assistants of these people, groups or machines read private sources')
    .option('--undo', 'withdraw that')
    .action(admitHosted);
  access
    .command('consent [name]')
    .summary(
      "share the new columns, copies and formats that a share withholds. Without a name: all shares' new formats",
    )
    .option('--dry-run', 'list what it would share, and change nothing')
    .action(async (name: string | undefined, { dryRun }: { dryRun?: boolean }) => {
      const { consentToFormats, consentToShares } = await import('../access/consent.ts');
      await (name === undefined ? consentToFormats : consentToShares)(findFolders(name), dryRun);
    });
  addNodeFlags(access.command('set [name]'))
    .summary('change who may read a shared folder; it applies at once')
    .option('--with <names>', 'the people, groups and DIDs that may search the folder, separated by commas')
    .option(
      '--readers <names>',
      'the machines, people or groups whose LLMs may read it, besides yours and those of the person who asks',
    )
    .addOption(
      new Option('--hosted <rule>', 'whether hosted models may read it').choices(['allow', 'forbid']),
    )
    .option(
      '--team',
      'also admit you, the audience’s machines and the team’s servers, as a new share does. Without a name: for all private shares here',
    )
    .option('--no-team', 'admit only the LLMs and sources of you, of the person who asks, and of --readers')
    .addOption(
      new Option('--open', 'let the whole mesh read the folder').conflicts([
        'with',
        'readers',
        'hosted',
        'team',
      ]),
    )
    .option('--force', 'accept new names that the mesh does not know, or while no node is reachable')
    .action(set);
}

/** `payroll` and `dana/payroll` stand for `payroll-0` and any further instance. */
function isMeant(name: string, given: string | undefined): boolean {
  return (
    given === name || [undefined, name, name.replace(/-\d+$/, '')].includes(given?.replace(/^[^/]+\//, ''))
  );
}

function findFolders(wanted: string | undefined): readonly string[] {
  const all = listSharedFolders();
  const found = all.filter((name) => isMeant(name, wanted));
  if (found.length > 0) return found;
  const problem = all.length === 0 ? 'no folder' : `no folder "${wanted}", only ${all.join(', ')}`;
  throw new AmpError('AMP-1502', `This machine shares ${problem}.`);
}

/** The folders' logs are files, which can be read while the node is down. */
async function readRequests(sinceMs: number, flags: LogFlags): Promise<readonly RequestRow[] | undefined> {
  try {
    return await callAsOperator<RequestRow[]>(flags, `GET /access/log?since=${Math.floor(sinceMs)}`);
  } catch (error) {
    if (flags.all === true) throw error;
    note(`Warning: agents, models and queues are left out. ${reasonOf(error)}`);
    return undefined;
  }
}

function printRequests(requests: readonly RequestRow[], limit: number): void {
  const rows = requests.slice(-limit).map((row) => describeRequests(row, showMinute));
  print(rows.length === 0 ? 'Agents, models, tools and queues: nothing.' : table(requestColumns, rows));
  if (requests.length > limit) note('Earlier entries are not shown. Raise --limit.');
}

async function showLog(name: string | undefined, flags: LogFlags): Promise<void> {
  const limit = readWhole('--limit', flags.limit)!;
  if (limit < 1) throw new AmpError('AMP-1502', '--limit must be at least 1.');
  const sinceMs = Math.max(0, Date.now() - (readSpanMs('--since', flags.since) ?? Infinity));
  const { person } = flags;
  const readFolders = (names: readonly string[]) =>
    names.map((name) => readAccess(name, { limit, sinceMs, person }));
  if (flags.json === true && flags.all !== true) return print(json(readFolders(findFolders(name))));

  const ofPart = (await readRequests(sinceMs, flags))?.filter((row) => isMeant(row.name, name));
  const hasOtherParts = ofPart !== undefined && (name === undefined || ofPart.length > 0);
  const folders = readFolders(
    hasOtherParts ? listSharedFolders().filter((folder) => isMeant(folder, name)) : findFolders(name),
  );
  const requests = ofPart?.filter((row) => person === undefined || row.person === person) ?? [];
  if (flags.json === true) {
    return print(json({ folders, requests: requests.slice(-limit), hasMore: requests.length > limit }));
  }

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
  if (hasOtherParts) printRequests(requests, limit);
}

const isRemoved = (owner: string) => isRemovedShare(folderOfAgent(owner));

/** @throws AmpError AMP-1502 */
function findChanged(name: string | undefined, flags: SetFlags): readonly string[] {
  if (name !== undefined) return findFolders(name);
  const hasShareFlags = (flags.with ?? flags.readers ?? flags.hosted) !== undefined;
  if (flags.team === undefined || hasShareFlags) {
    throw new AmpError('AMP-1502', 'Name a share. Only --team applies to all.');
  }
  const all = listSharedFolders().filter(
    (folder) => !isRemoved(folder) && readAudienceFile(folderOfAgent(folder))!.rule.audience !== undefined,
  );
  if (all.length === 0) throw new AmpError('AMP-1502', 'This machine has no private share.');
  return all;
}

async function set(name: string | undefined, flags: SetFlags): Promise<void> {
  const readers = await resolveMachines(flags.readers, flags);
  for (const owner of findChanged(name, flags)) {
    if (isRemoved(owner) && flags.open !== true && flags.force !== true) {
      const others = listSharedFolders().filter((folder) => !isRemoved(folder));
      throw new AmpError(
        'AMP-1502',
        `Nothing was changed, because ${name} was removed. This machine shares ${others.join(', ') || 'no folder'}.`,
      );
    }
    const { given, rule: before } = readAudienceFile(folderOfAgent(owner))!;
    const rule = {
      ...withTeam(before, {
        audience: readAudienceFlag('--with', flags.with) ?? before.audience,
        readers: readAudienceFlag('--readers', readers) ?? before.readers,
        allowsHosted: flags.hosted === undefined ? before.allowsHosted : flags.hosted === 'allow',
      }),
      ...(flags.team !== undefined && { admitsTeam: flags.team || undefined }),
    };
    if (rule.audience === undefined && flags.open !== true) {
      throw new AmpError('AMP-1502', `${owner} is open to the whole mesh. Make it private with --with.`);
    }
    const added = (['audience', 'readers'] as const).flatMap(
      (field) => rule[field]?.filter((entry) => !before[field]?.includes(entry)) ?? [],
    );
    // Taking access away must work without a node.
    if (flags.force !== true) await checkNames(added, flags);
    const options = flags.open === true ? {} : given;
    const chosen = flags.open === true ? {} : rule;
    await refuseBreakingChange(
      flags,
      planAudience(folderOfAgent(owner), flags.open ? undefined : rule.audience),
    );
    writeAudienceFile(folderOfAgent(owner), options, chosen);
    await noteOpenness(owner.replace(/-0$/, ''), flags.open === true);
    print(`${owner} ${describeRule(chosen)}.`);
  }
}

/** An audience in the state file would close an opened share again at its next start. */
async function noteOpenness(part: string, isOpen: boolean): Promise<void> {
  const isWritten = isOpen || readInheritedGrants().get(part)?.open;
  if (!isWritten || !existsSync(inheritedGrantsFile()) || !existsSync(serviceFile())) return;

  const fields = isOpen
    ? { open: true, with: undefined, readers: undefined, hosted: undefined }
    : { open: undefined };
  await editServiceFile((document, { parts }) => {
    if (Object.hasOwn(parts, part) && isShare(parts[part]!)) setPartFields(document, part, fields);
  });
  settleGrants(part, { open: true });
}

/** @throws AmpError AMP-1502 for a name that would give nobody access */
async function checkNames(names: readonly string[], flags: NodeChoice): Promise<void> {
  const problem = await describeUnknownNames(names, flags).catch(
    (error: unknown) => `The new names cannot be checked. ${reasonOf(error)}`,
  );
  if (problem !== undefined) {
    throw new AmpError('AMP-1502', `Nothing was changed. ${problem} --force skips this check.`);
  }
}
