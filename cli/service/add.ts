/** `ampmesh add` and `ampmesh remove`. */
import { existsSync, statSync } from 'node:fs';
import { basename, extname, resolve } from 'node:path';
import { describeRule } from '../../apps/documents/client/index.ts';
import { readAudienceFile } from '../../apps/documents/host/audience-file.ts';
import { describeWithheld } from '../../apps/documents/host/describe-withheld.ts';
import { listFolder } from '../../apps/documents/host/list-folder.ts';
import { folderOfAgent } from '../../apps/host/agent-home.ts';
import { type Inclusion, inclusionWords } from '../../apps/sources/folder/inclusions.ts';
import { reasonOf } from '../../client/connection/index.ts';
import { proxyVariable } from '../../node/adapters/proxy-fetch.ts';
import { stopMs } from '../../node/local/follow-supervisor.ts';
import { AmpError } from '../../protocol/errors.ts';
import { addFolder, addPart, type PartStatus, removePart, toPartName } from '../../server/service/index.ts';
import { settleGrants } from '../../server/service/inherited-grants.ts';
import { wouldBeOpen } from '../../server/service/open-shares.ts';
import type { FolderSettings } from '../../server/service/parts/folder-part.ts';
import { planShare, previewFolder } from '../../server/service/preview-folder.ts';
import { askService, awaitService, serviceFile } from '../../server/service/service-client.ts';
import { type PartEntry, readServiceState, readServiceVariables } from '../../server/service/service-file.ts';
import { planFolder } from '../access/planned-changes.ts';
import { describePartRule, readDailyFlag, readRuleFlags } from '../access/rule-flags.ts';
import { refuseBreakingChange } from '../access/show.ts';
import { languageOf } from '../agent/dev/source-files.ts';
import { describeUnknownNames, resolveMachines, resolveSelf } from '../flags/check-names.ts';
import { type FolderFlags, readFolderFlags } from '../flags/folder-flags.ts';
import { isModelServer } from '../flags/share-flags.ts';
import { exitCodes } from '../terminal/exit.ts';
import { json, note, print } from '../terminal/screen.ts';
import { readServerPart, refuseServerFlags } from './add-server.ts';
import { awaitProvider } from './await-provider.ts';
import {
  askForAudience,
  askForChoices,
  checkChoices,
  mayAsk,
  type ReviewFlags,
  readNames,
  shortFormMs,
  showPreview,
} from './review-share.ts';
import { saveVariables } from './save-variables.ts';

export interface AddFlags extends FolderFlags, ReviewFlags {
  readonly env: readonly string[];
  readonly daily?: string;
  readonly budget?: string;
  readonly mcp?: string;
  readonly serve?: string;
  readonly source?: string;

  readonly json?: boolean | undefined;
}

/** A command with a wrong flag ends within this time, even on a busy machine. */
const trialMs = 4_000;
/** A folder announces itself when it is read, or else after a second. Until then, a question would miss it silently. */
const announcedMs = 2_000;
/** An owner cannot see in a file manager what these hold. */
const reviewed: readonly Inclusion[] = ['databases', 'history', 'repositories'];

export async function add(target: string | undefined, flags: AddFlags): Promise<void> {
  try {
    await addTarget(target, flags);
  } catch (error) {
    const mayAskForAudience =
      error instanceof AmpError && error.facts.needsAudience === true && mayAsk(flags);
    if (!mayAskForAudience) throw error;
    await addTarget(target, { ...flags, ...(await askForAudience()) });
  }
}

async function addTarget(target: string | undefined, given: AddFlags): Promise<void> {
  const flags = {
    ...given,
    ...(given.with && { with: await resolveSelf(given.with) }),
    readers: await resolveMachines(given.readers),
  };
  await refuseUnknownNames(flags);
  if (target !== undefined && /^postgres(?:ql)?:\/\//.test(target)) {
    const { addPostgres } = await import('./add-postgres.ts');
    const added = await addPostgres(target, flags, (chosen) => add(target, { ...flags, ...chosen }));
    return added && report(added, flags);
  }
  const isFile = statSync(target ?? '', { throwIfNoEntry: false })?.isFile() === true;
  const isAgent = isFile && (/\.ya?ml$/i.test(target!) || languageOf(target!) !== undefined);
  const isServer =
    (flags.mcp ?? flags.serve) !== undefined ||
    (target !== undefined && isModelServer(target) && !existsSync(target));
  const hasFolderFlags = (flags.dryRun ?? flags.tables ?? flags.mask) !== undefined;
  if (flags.source === undefined && (isAgent || isServer) && hasFolderFlags) {
    throw new AmpError(
      'AMP-1502',
      '--dry-run, --tables and --mask are for a folder, a file of data or a database.',
    );
  }
  if (flags.source !== undefined) {
    if (target !== undefined) {
      throw new AmpError('AMP-1502', 'Put the whole command after --source in quotes.');
    }
    const { addSource } = await import('./add-source.ts');
    if (!flags.dryRun) await saveVariables(flags.env);
    const added = await addSource(flags.source, flags, saveSecretsNamedIn);
    return added && report(added, flags);
  }
  if (isServer) {
    const { name, entry } = await readServerPart(target, flags);
    await saveVariables(flags.env);
    await saveSecretsNamedIn(JSON.stringify(entry));
    const part = await addPart(name, { ...entry, secrets: flags.env });
    if (flags.budget !== undefined) settleGrants(part.name, { budget: true });
    if (typeof entry.provider === 'string' && part.state === 'running') await awaitProvider(entry.provider);
    return report(flags.serve === undefined ? part : await awaitServers(part), flags);
  }
  if (target === undefined) {
    throw new AmpError(
      'AMP-1502',
      'Name a folder, a file, a database or a model server, or give --serve, --mcp or --source.',
    );
  }
  refuseServerFlags(flags);
  if (!flags.dryRun) await saveVariables(flags.env);
  if (isFile && /\.ya?ml$/i.test(target)) return report(await addAgentFile(resolve(target), flags), flags);
  if (isFile && languageOf(target) !== undefined) return addSourceFile(resolve(target), flags);
  const { exclude: alsoExclude, ...options } = await readFolderFlags(flags, target);
  const choices = {
    ...(isFile && { isFile }),
    name: flags.name,
    alsoExclude,
    ...options,
    tables: readNames(flags.tables),
    mask: readNames(flags.mask),
  };
  if ((flags.tables ?? flags.mask) !== undefined) {
    checkChoices(await previewFolder(target, choices, 0), flags);
  }
  if (flags.dryRun === true) return showPreview(await previewFolder(target, choices), flags);

  const plan = mayAsk(flags) ? await planShare(target, choices) : undefined;
  if (
    plan?.isNew &&
    plan.with === undefined &&
    !flags.open &&
    plan.include.some((inclusion) => reviewed.includes(inclusion))
  ) {
    const preview = await previewFolder(target, choices, shortFormMs);
    return add(target, {
      ...flags,
      ...(await askForChoices(preview, flags, plan.include.includes('databases'))),
    });
  }

  if (options.embeddings !== undefined) await saveSecretsNamedIn('"env:AMPMESH_EMBEDDER_KEY"');
  const daily = readDailyFlag(flags.daily);
  await refuseBreakingChange({}, planFolder(target, options.with, alsoExclude, options.include));
  const added = await addFolder(target, {
    daily,
    secrets: flags.env,
    force: flags.force,
    open: flags.open,
    ...choices,
  });
  const isRead = ({ name, summary }: PartStatus) => name === added.name && summary !== undefined;
  const status =
    added.state === 'running'
      ? await awaitService((now) => now?.parts.some(isRead) ?? true, announcedMs)
      : undefined;
  if (added.movedFrom !== undefined && flags.json !== true) {
    print(
      `${added.name} has moved from ${added.movedFrom}. It keeps its name, its audience and the corrections of unchanged passages.`,
    );
  }
  report(added, flags);
  const { parts } = readServiceState();
  if (added.unmatchedExclusions !== undefined) {
    note(`Warning: these exclusions match no file in the new place: ${added.unmatchedExclusions.join(', ')}`);
  }
  const patterns = exclusionsOf(parts[added.name]);
  if (added.state === 'running') await noteLeftOut(added.name, parts[added.name] as FolderSettings);
  if (flags.json === true) return;
  if (patterns.length > 0) {
    note(`Excluded: ${patterns.join(', ')}. To remove a pattern, edit ${serviceFile()}.`);
  }
  const included = ((parts[added.name]?.include ?? []) as Inclusion[]).map(
    (inclusion) => inclusionWords[inclusion],
  );
  if (included.length > 0) {
    note(`Included: ${included.join(', ')}. To leave them out, add it again with --include none.`);
  }
  const notice = status?.parts.find(isRead)?.notice;
  if (notice !== undefined) note(notice);
  adviseOnTeam(added.name);
}

/** Loading may take many minutes, so this waits only for a command that fails at once. */
async function awaitServers(added: PartStatus): Promise<PartStatus> {
  const find = (parts: readonly PartStatus[] = []) => parts.find(({ name }) => name === added.name) ?? added;
  const isLoading = ({ servers = [] }: PartStatus) => servers.some(({ state }) => state === 'loading');
  return find((await awaitService((now) => !isLoading(find(now?.parts)), trialMs))?.parts);
}

const exclusionsOf = (entry: PartEntry | undefined) => [entry?.exclude ?? []].flat().map(String);

async function noteLeftOut(name: string, settings: FolderSettings): Promise<void> {
  const listing = listFolder(settings.folder, undefined, {
    ...settings,
    agentFolder: folderOfAgent(`${name}-0`),
  });
  for (const line of describeWithheld(listing.withheld)) note(`${name} ${line}`);

  const { createClassifier } = await import('../../apps/sources/folder/classify-file.ts');
  const { findUnread } = await import('../../apps/sources/folder/find-unread.ts');
  const { listGaps } = findUnread(listing, createClassifier(settings)(listing.files), {
    ...settings,
    include: settings.include ?? [],
  });
  for (const { text } of listGaps(undefined)) note(`Not read: ${text}`);
}

/** An earlier share admits no other machine, so its answers would be bare passages. */
function adviseOnTeam(name: string): void {
  const rule = readAudienceFile(folderOfAgent(`${name}-0`))?.rule;
  if (rule?.audience !== undefined && !rule.admitsTeam) {
    note(
      `To use it yourself, and with the team's servers and LLMs, run: ampmesh access set "${name}" --team`,
    );
  }
}

/** Ignoring a flag such as `--hosted` would leave open what the user meant to restrict. */
async function refuseFolderFlags({ with: _, ...flags }: AddFlags, advice: string): Promise<void> {
  if (Object.values(await readFolderFlags(flags)).some((value) => value !== undefined)) {
    throw new AmpError('AMP-1502', `Those flags are for a folder. ${advice}`);
  }
}

async function addAgentFile(path: string, flags: AddFlags): Promise<PartStatus> {
  await refuseFolderFlags(flags, 'In an agent file, use the field `knowledge`.');
  const { readAgentFile } = await import('../../apps/llm/agent-file/read-agent-file.ts');
  const file = readAgentFile(path);
  await saveSecretsNamedIn(JSON.stringify(file));
  return addPart(flags.name ?? toPartName(file.name), {
    agent: path,
    secrets: flags.env,
    ...readRuleFlags(flags),
  });
}

/** Adding a running file again restarts it with its current code, unless that does not load. */
async function addSourceFile(path: string, flags: AddFlags): Promise<void> {
  await refuseFolderFlags(flags, 'An agent takes --with and --daily.');
  const words = ['agent', 'dev', path, '--no-watch'];
  const running =
    (await askService())?.parts.filter(
      ({ target, pid }) => target === words.join(' ') && pid !== undefined,
    ) ?? [];
  if (running.some(({ state }) => state === 'running')) {
    const { startHost } = await import('../../apps/launch/host/host-process.ts');
    const host = startHost(
      languageOf(path)!,
      { onEvent: () => undefined, onText: () => undefined },
      readServiceVariables(),
    );
    const { problem } = await host.load([path]).finally(host.kill);
    if (problem !== undefined) {
      throw new AmpError(
        'AMP-1502',
        `${basename(path)} does not load, so its earlier code keeps running. ${problem}`,
        {},
        undefined,
        'Correct it, and add it again.',
      );
    }
  }
  await addWords(words, basename(path, extname(path)), flags, running);
}

/** Adds the `ampmesh` command that follows `add` on the command line. */
export async function addCommand(first: string, typed: AddFlags): Promise<void> {
  const flags = { ...typed, ...(typed.with && { with: await resolveSelf(typed.with) }) };
  const given = process.argv.slice(process.argv.indexOf('add') + 1);
  const isValue = (at: number) => ['--name', '--env', '--with', '--daily'].includes(given[at - 1] ?? '');
  const words = given.slice(given.findIndex((word, at) => word === first && !isValue(at)));
  const commandWords = words.includes('--') ? words.slice(0, words.indexOf('--')) : words;
  const [, verb, subject] = commandWords;
  const isAgentRun = first === 'agent' && verb === 'run';
  if (first !== 'land' && verb !== 'serve' && !isAgentRun) {
    throw new AmpError('AMP-1502', 'A service can run "queue serve", "land", "agent run" and "agent serve".');
  }
  if (commandWords.some((word) => /^--(env|with|daily|token)(=|$)/.test(word))) {
    throw new AmpError(
      'AMP-1502',
      `Put --env, --with and --daily before "${first}", and give a token as --token-file.`,
    );
  }
  // The flags after `first` belong to that command.
  if (
    given.slice(0, -words.length).some((word) => /^--(readers|hosted|dry-run|tables|mask)(=|$)/.test(word))
  ) {
    throw new AmpError('AMP-1502', `Those flags are for a folder. They do not restrict "${first}".`);
  }
  await saveVariables(flags.env);
  await saveSecretsNamedIn(JSON.stringify(commandWords));
  const base = first !== 'land' && subject?.startsWith('-') === false ? basename(subject) : first;
  await addWords(words, base, flags);
}

/** @param outdated parts whose processes must be replaced */
async function addWords(
  words: string[],
  base: string,
  flags: AddFlags,
  outdated: readonly PartStatus[] = [],
): Promise<void> {
  const project = basename(process.cwd());
  const names = flags.name ?? [base, `${base}-${project}`].map(toPartName);
  // The command may need this shell's programs, such as those of a virtual environment.
  const { PATH } = process.env;
  const env = PATH === readServiceVariables().PATH ? undefined : { PATH };
  const added = await addPart(names, {
    run: words,
    cwd: process.cwd(),
    env,
    secrets: flags.env,
    ...readRuleFlags(flags),
  });
  const find = (parts: readonly PartStatus[] = []) => parts.find(({ name }) => name === added.name) ?? added;
  if (outdated.some(({ pid }) => pid === added.pid)) {
    if (find((await askService(`restart ${added.name}`))?.parts).pid === added.pid) {
      throw new AmpError(
        'AMP-1502',
        `The service did not restart ${added.name}, so it keeps its earlier code.`,
        {},
        undefined,
        'Run "ampmesh up".',
      );
    }
    await awaitService((now) => find(now?.parts).state !== 'starting', 2 * stopMs);
    if (flags.json !== true) note(`Restarted ${added.name} with its current code.`);
  }
  const status = await awaitService((now) => find(now?.parts).state !== 'running', trialMs);
  report(find(status?.parts), flags);
}

export async function remove(name: string): Promise<void> {
  const { name: removed, secrets } = await removePart(name);
  print(`Removed ${removed}.`);
  if (secrets.length > 0) note(`No other part names ${secrets.join(', ')}, so the service has deleted it.`);
}

/** Copies the variables that settings name as `"env:NAME"` from this shell to the service. */
export async function saveSecretsNamedIn(settingsJson: string): Promise<void> {
  const names = [...settingsJson.matchAll(/"env:(\w+)"/g)].map(([, name]) => name!);
  // A hosted service that this shell reaches through a proxy is out of reach without it.
  if (/https:|"provider"/.test(settingsJson)) {
    names.push(
      ...Object.keys(process.env).filter(
        (name) => proxyVariable.test(name) || name === 'NODE_EXTRA_CA_CERTS',
      ),
    );
  }
  await saveVariables(names.filter((name) => process.env[name] !== undefined));
}

function report(part: PartStatus, flags: AddFlags): void {
  const { name, kind, target, state, problem, warning, summary, agents = [] } = part;
  if (flags.open) settleGrants(name, { open: true });
  if (problem !== undefined) process.exitCode = exitCodes.failure;
  if (flags.json === true) return print(json(part));
  const inMesh = agents.map((agent) => agent.name).join(', ') || name;
  if (problem !== undefined) {
    return note(
      `${name} was added, but it fails: ${problem}`,
      `The service keeps trying. To take it off again, run: ampmesh remove "${name}"`,
    );
  }
  if (state === 'stopped') {
    print(`Added ${name}. It starts with the service: run "ampmesh up".`);
  } else if (state === 'starting') {
    print(`Added ${name}. It has not started yet: see "ampmesh status".`);
  } else if (kind === 'folder') {
    print(`Sharing ${target} as ${inMesh}. "ampmesh status" shows the indexing.`);
  } else {
    print(
      `${inMesh} is running, and will restart with the service. "ampmesh logs ${name}" shows what it does.`,
    );
  }
  const rule = kind === 'folder' ? readAudienceFile(folderOfAgent(`${name}-0`))?.rule : undefined;
  if (rule !== undefined) print(`It ${describeRule(rule)}.`);
  else if (kind !== 'folder' && summary !== undefined) print(summary);
  if (flags.open && !wouldBeOpen(name)) {
    note(`It stays private. To open it, run: ampmesh access set "${name}" --open`);
  }
  const { with: audience, daily, mask } = readServiceState().parts[name] ?? {};
  // The other kinds have stated their audience above.
  for (const line of describePartRule({
    with: kind === 'agent' || kind === 'run' ? audience : undefined,
    daily,
  })) {
    print(line);
  }
  if (Array.isArray(mask) && mask.length > 0) {
    note(`Masked: ${mask.join(', ')}. --mask none ends these masks.`);
  }
  if (readAudienceFile(folderOfAgent(`${name}-0`))?.rule.admitsTeam) {
    note(
      `Every program with this machine's token can read it too, such as a chat page. To prevent that, run: ampmesh access set "${name}" --no-team`,
    );
  }
  if (warning !== undefined && warning.atMs >= performance.timeOrigin) note(`Warning: ${warning.text}`);
}

/** @throws AmpError AMP-1502. While the node is down, the part itself reports unknown names when it starts. */
async function refuseUnknownNames({ with: audience, readers, force }: AddFlags): Promise<void> {
  const names = [audience, readers].flatMap((list) => list?.match(/[^,\s]+/g) ?? []);
  if (names.length === 0 || force === true) return;
  const service = await askService();
  if (service?.node.state !== 'running') return;
  const problem = await describeUnknownNames(names).catch((error: unknown) =>
    note(
      `Warning: the names could not be checked, and an unknown one gives nobody access. ${reasonOf(error)}`,
    ),
  );
  if (problem !== undefined) {
    throw new AmpError(
      'AMP-1502',
      `Nothing was added. ${problem} To name yourself, give --with me. --force skips this check.`,
    );
  }
}
