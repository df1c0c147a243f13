/** Lists, adds and removes the parts of this machine, for the command line and the web UI. */

import { existsSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, resolve, sep } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { isMap } from 'yaml';
import {
  changeAudienceFile,
  readAudienceFile,
  writeAudienceFile,
} from '../../apps/documents/host/audience-file.ts';
import { hasCommonName, hasSameFiles, markFileOf } from '../../apps/documents/host/folder-presence.ts';
import { type Listing, listFolder } from '../../apps/documents/host/list-folder.ts';
import {
  findEnclosingRule,
  findMovedPrivate,
  openPrivatePlaces,
} from '../../apps/documents/host/private-places.ts';
import { folderOfAgent } from '../../apps/host/agent-home.ts';
import { writeOutGrants } from '../../migrations/server/service-grants.ts';
import { accessOf, listLocalNodes } from '../../node/local/local-nodes.ts';
import { readView } from '../../node/local/node-client.ts';
import { AmpError } from '../../protocol/errors.ts';
import { suggest } from '../../protocol/formatting/suggest.ts';
import { forgetAgent } from './forget-removed.ts';
import { inheritedGrantsFile, readInheritedGrants, settleGrants } from './inherited-grants.ts';
import { leaveLimits, readLeftLimits } from './left-limits.ts';
import { moveExclusions } from './move-exclusions.ts';
import { refuseOpenShare, wouldBeOpen } from './open-shares.ts';
import { describeEntry, openPart, partKinds } from './part-kinds.ts';
import { findNamedSecrets, isSecret, listGrantedSecrets, listSecrets, nodeVariable } from './part-secrets.ts';
import type { FolderSettings } from './parts/folder-part.ts';
import { recordAdded } from './record-consent.ts';
import {
  askService,
  awaitService,
  hasFailed,
  notResponding,
  type PartStatus,
  type ServiceStatus,
  serviceFile,
} from './service-client.ts';
import {
  editServiceFile,
  type PartEntry,
  partNameAdvice,
  partNamePattern,
  readServiceState,
  reservedNames,
  resolveStatePath,
  type ServiceState,
  saveServiceVariables,
} from './service-file.ts';
import { defaultOwner, nameOfMachine } from './supervisor.ts';

/** How long adding waits for a part to start. Indexing is not waited for. */
const startMs = 20_000;
const removeMs = 30_000;

/** Returns `undefined` on a machine on which `ampmesh up` has never run. */
export async function listParts(): Promise<readonly PartStatus[] | undefined> {
  const status = await askService();
  if (status !== undefined) return status.parts.filter(({ kind }) => kind !== 'removed');
  if (!existsSync(serviceFile())) return undefined;
  return Object.entries(readServiceState().parts).map(([name, entry]) => stopped(name, entry));
}

/**
 * Saves a part, and returns its status once it runs or fails. A part with the same target is replaced,
 * but an agent file or a command keeps the settings that `entry` lacks.
 * @param names The first is used that no other target has.
 * @throws AmpError AMP-1501 for invalid settings, AMP-1502 if all names are taken
 */
export function addPart(names: string | readonly string[], entry: PartEntry): Promise<PartStatus> {
  return savePart(entry, (saved, parts) => chooseName([names].flat(), saved, parts));
}

async function savePart(
  entry: PartEntry,
  choose: (saved: PartEntry, parts: ServiceState['parts']) => string,
): Promise<PartStatus> {
  await requireService();
  const { secrets: _, ...saved }: PartEntry = JSON.parse(JSON.stringify(entry));
  if (describeEntry(saved).kind !== 'run') {
    const { kind, settings } = await openPart(saved);
    await kind.check?.(settings);
  }
  const implied = listGrantedSecrets(saved);
  const granted = [...listSecrets(entry), ...(await findNamedSecrets(saved))].filter(
    (name) => !implied.includes(name),
  );
  const before = await askService();
  let isChanged = false;
  const name = await editServiceFile((document, state) => {
    const { parts } = state;
    if (state.owner === undefined && chooseOwner(state) !== defaultOwner()) {
      document.set('owner', chooseOwner(state));
    }

    const chosen = choose(saved, parts);
    const earlier = parts[chosen];
    const secrets = [...new Set([...listSecrets(earlier), ...granted])];
    const merged: PartEntry = {
      ...keepSettings(earlier ?? {}, saved),
      ...(secrets.length > 0 && { secrets }),
    };
    isChanged = earlier !== undefined && !isDeepStrictEqual(earlier, merged);
    const node = document.getIn(['parts', chosen]);
    // Only changed fields are written, so that the comments of the other fields stay.
    if (isMap(node)) {
      for (const field of Object.keys({ ...earlier, ...merged })) {
        if (!(field in merged)) {
          node.delete(field);
        } else if (!isDeepStrictEqual(earlier?.[field], merged[field])) {
          node.set(field, document.createNode(merged[field]));
        }
      }
    } else document.setIn(['parts', chosen], document.createNode(merged));
    return chosen;
  });
  settleGrants(name, { secrets: granted });
  const find = (status: ServiceStatus | undefined) => status?.parts.find((part) => part.name === name);
  // After a mere retry, a part would still be judged by its earlier crashes.
  const wasFailing = find(before)?.state === 'failing';
  const reloaded = await askService(wasFailing ? `restart ${name}` : 'reload');
  if (reloaded === undefined) return stopped(name, saved);

  const isSettled = (status: ServiceStatus | undefined) =>
    (status?.node.state === 'failing' && hasFailed(status.node)) ||
    (find(status)?.state !== 'starting' && find(status)?.problem !== notResponding);
  // Until the part has stopped, its health is that of its earlier settings, which may also begin to fail just now.
  const earlierStates = wasFailing ? ['failing'] : ['running', 'failing'];
  if (isChanged) await awaitService((status) => !earlierStates.includes(find(status)?.state ?? ''), 5_000);
  else await new Promise((done) => setTimeout(done, 100));
  return find(await awaitService(isSettled, startMs)) ?? stopped(name, saved);
}

/** Keeps the settings that only the state file can give. A command's `PATH` comes from the shell that adds it. */
function keepSettings({ env: earlierEnv, ...earlier }: PartEntry, given: PartEntry): PartEntry {
  if (!['agent', 'run'].includes(describeEntry(given).kind)) return given;
  const { PATH: _, ...own } = (earlierEnv ?? {}) as PartEntry;
  const env = { ...own, ...(given.env as object) };
  return { ...earlier, ...given, ...(Object.keys(env).length > 0 && { env }) };
}

/**
 * Shares a folder as `OWNER/NAME`. Adding it again changes the given options, and keeps the others. A folder that has moved
 * stays the same part, with its key, audience and corrections.
 * @throws AmpError AMP-1502 unless `path` is a folder or, with `isFile`, a file, and without `force` if it may be a private one that would become open,
 *   or without `with` or `open` in a mesh with people
 */
export async function addFolder(
  path: string,
  {
    name,
    force,
    open,
    alsoExclude,
    ...options
  }: Omit<FolderSettings, 'folder'> & {
    readonly name?: string | undefined;
    readonly force?: boolean | undefined;
    /** The folder may be open although the mesh has people. A private folder stays private. */
    readonly open?: boolean | undefined;
    readonly secrets?: readonly string[];
    /** Extends the folder's patterns, whereas `exclude` replaces them. */
    readonly alsoExclude?: readonly string[] | undefined;
  } = {},
): Promise<PartStatus & { readonly movedFrom?: string; readonly unmatchedExclusions?: readonly string[] }> {
  await requireService();
  const { folder, isFile } = readTarget(path, options);
  const state = readServiceState();
  const { parts, node } = state;
  const owner = chooseOwner(state);
  const known = Object.keys(parts).find((key) => isSameTarget(parts[key]!, { folder }));
  const usual = [
    toPartName(basename(folder)),
    toPartName(`${basename(dirname(folder))}-${basename(folder)}`),
  ];
  const givenName = name ?? known;
  const names = givenName === undefined ? usual : [givenName];
  const moved = known === undefined ? findMoved(folder, name, parts) : undefined;
  if ((known ?? options.with) === undefined && force !== true) refuseMovedPrivate(folder, moved, parts);
  if (known !== undefined && name !== undefined && name !== known && listGone(parts).includes(name)) {
    const todo = `Its files have the audience of "${known}". If "${name}" has moved there, run: ampmesh remove "${known}". Then repeat this command.`;
    throw new AmpError('AMP-1502', `${folder} is already shared as "${known}".`, {}, undefined, todo);
  }
  const chosen = moved ?? chooseName(names, { folder }, parts);
  const isOpen = options.with === undefined && wouldBeOpen(chosen, known === undefined ? folder : undefined);
  if (isOpen && !open && (known ?? moved) === undefined) await refuseOpenShare(chosen);
  const isTaken = (known ?? moved) === undefined && (await isNameUsedElsewhere(`${owner}/${chosen}`));
  if ((known ?? moved ?? options.with) === undefined) inheritAudience(folder, folderOfAgent(`${chosen}-0`));
  changeAudienceFile(folderOfAgent(`${chosen}-0`), {
    audience: options.with,
    readers: options.readers,
    allowsHosted: options.hosted,
  });
  const isOpenCopy = known !== undefined && parts[chosen] === undefined && options.with === undefined;
  const wasOpen = isOpenCopy ? wouldBeOpen(known, folder) : parts[chosen]?.open;
  const settings: PartEntry = parts[chosen] ?? { ...readLeftLimits(chosen, folder) };
  const earlier = [(isOpenCopy ? parts[known]! : settings).exclude ?? []].flat().map(String);
  const { exclude, unmatched } =
    moved === undefined ? { exclude: earlier, unmatched: [] } : moveExclusions(earlier, folder);
  const entry = {
    ...settings,
    secrets: undefined,
    ...(exclude.length > 0 && { exclude }),
    folder,
    isFile: isFile || undefined,
    open: (isOpen && (open || wasOpen)) || undefined,
    ...(isTaken && { owner: `${owner}@${nameOfMachine(node)}`.slice(0, 32) }),
    ...JSON.parse(JSON.stringify(options)),
  };
  // The last matching pattern decides, so a repeated one moves to the end.
  if (alsoExclude !== undefined) {
    entry.exclude = [
      ...[entry.exclude ?? []].flat().filter((pattern) => !alsoExclude.includes(pattern)),
      ...alsoExclude,
    ];
  }
  entry.include = await chooseInclusions(
    entry,
    options.include,
    parts[chosen],
    (known ?? moved) === undefined,
  );
  if (options.tables?.join() === 'all') entry.tables = undefined;
  entry.mask = extendMasks(settings.mask, options.mask);
  await openPart(JSON.parse(JSON.stringify({ ...entry, secrets: undefined })));
  await recordAdded(chosen, entry, { isNew: parts[chosen] === undefined });
  if (moved === undefined) return addPart(chosen, entry);
  return {
    ...(await savePart(entry, () => moved)),
    movedFrom: String(parts[moved]!.folder),
    ...(unmatched.length > 0 && { unmatchedExclusions: unmatched }),
  };
}

/** Masks add up. An empty list ends the earlier ones, and so does `none` before further names. */
export function extendMasks(earlier: unknown, given: readonly string[] | undefined): string[] | undefined {
  const kept = earlier as string[] | undefined;
  if (given === undefined) return kept;
  return given.length === 0 || given[0] === 'none'
    ? given.slice(1)
    : [...new Set([...(kept ?? []), ...given])];
}

/** A new share includes what it has. */
export async function chooseInclusions(
  { folder, exclude }: Pick<FolderSettings, 'folder' | 'exclude'>,
  given: FolderSettings['include'],
  earlier: Pick<FolderSettings, 'include'> | undefined,
  isNew: boolean,
): Promise<FolderSettings['include']> {
  // Alone, these consents extend what the folder shares.
  const extendsOnly =
    given?.length &&
    given.every((inclusion) => ['queries', 'links', 'journal', 'repositories'].includes(inclusion));
  if (given !== undefined && !extendsOnly) return given;

  const { findInclusions } = await import('../../apps/sources/folder/find-inclusions.ts');
  const all = [...(isNew ? findInclusions(folder, exclude) : (earlier?.include ?? [])), ...(given ?? [])];
  return all.length === 0 ? earlier?.include : [...new Set(all)];
}

export function readTarget(path: string, { isFile = false, include = [] }: Omit<FolderSettings, 'folder'>) {
  const given = path.startsWith('~') ? resolveStatePath(path) : resolve(path);
  const info = statSync(given, { throwIfNoEntry: false });
  if (info === undefined) throw new AmpError('AMP-1502', `${given} does not exist.`);
  if (!(isFile ? info.isFile() : info.isDirectory())) {
    throw new AmpError('AMP-1502', `${given} is not a ${isFile ? 'file' : 'folder'}.`);
  }
  if (!isFile) return { folder: given, isFile };

  // The share never follows a link, which another user could replace.
  const file = realpathSync(given);
  if (basename(file).startsWith('.')) {
    throw new AmpError('AMP-1502', `${file} is hidden, and hidden files are not shared.`);
  }
  if (include.includes('history')) throw new AmpError('AMP-1502', 'To share git history, add the folder.');
  return { folder: file, isFile };
}

/** A removed share leaves its rule behind, which must not replace that of a private folder around the new share. */
function inheritAudience(folder: string, agentFolder: string): void {
  const enclosing = findEnclosingRule(folder);
  const left = readAudienceFile(agentFolder)?.rule;
  if (enclosing !== undefined && left !== undefined && !isDeepStrictEqual(left, enclosing)) {
    writeAudienceFile(agentFolder, {}, enclosing);
  }
}

/** A private folder that was moved into `folder` stays a share of its own. */
function listShareable(folder: string): Listing {
  const shareOf = openPrivatePlaces();
  return listFolder(folder, undefined, { isSkipped: (path) => shareOf(path) !== undefined });
}

function listGone(parts: ServiceState['parts']): readonly string[] {
  return Object.keys(parts).filter((key) => {
    const path = parts[key]!.folder;
    return typeof path === 'string' && listFolder(resolveStatePath(path), 1).files.length === 0;
  });
}

const isPrivate = (part: string) =>
  readAudienceFile(folderOfAgent(`${part}-0`))?.rule?.audience !== undefined;

/** @param moved the part that would take `folder` as its new place */
function refuseMovedPrivate(folder: string, moved: string | undefined, parts: ServiceState['parts']): void {
  const gone = listGone(parts).filter(isPrivate);
  if (moved !== undefined && isPrivate(moved)) return;
  if (findEnclosingRule(folder) !== undefined) {
    // A new share inherits the private folder's audience, but a moved open share would stay open.
    if (moved === undefined) return;
    const what = `Nothing was added. ${folder} belongs to a private folder, and "${moved}" is open to the whole mesh.`;
    throw new AmpError(
      'AMP-1502',
      what,
      {},
      undefined,
      'Name its audience with --with, or add --force to open it.',
    );
  }
  if (gone.length === 0) return;
  const whole = listShareable(folder);
  // A private subfolder may have moved with an open folder, whose share then leaves it out.
  const leftOut = moved === undefined ? [] : [...findMovedPrivate(whole, folderOfAgent(`${moved}-0`)).keys()];
  const files = whole.files.filter(
    ({ path }) => !leftOut.some((folder) => path.startsWith(`${folder}${sep}`)),
  );
  const suspect = gone.find((partName) =>
    hasCommonName({ ...whole, files }, markFileOf(folderOfAgent(`${partName}-0`))),
  );
  if (suspect === undefined) return;
  throw new AmpError(
    'AMP-1502',
    `Nothing was added. The private folder "${suspect}" is missing, and ${folder} has a file with the name of one of its files.`,
    {},
    undefined,
    `If it has moved here, add --name "${suspect}". To open this folder to the whole mesh, add --force.`,
  );
}

/** The part whose folder is gone or empty, and which has this name or had the files of `folder`. */
function findMoved(
  folder: string,
  name: string | undefined,
  parts: ServiceState['parts'],
): string | undefined {
  const gone = listGone(parts);
  if (name !== undefined || gone.length === 0) return gone.find((partName) => partName === name);
  const listing = listShareable(folder);
  // If nested shares have moved together, both match, and the outer one is meant.
  const depthOf = (partName: string) => resolveStatePath(String(parts[partName]!.folder)).split(sep).length;
  return gone
    .toSorted((a, b) => depthOf(a) - depthOf(b))
    .find((partName) => hasSameFiles(listing, markFileOf(folderOfAgent(`${partName}-0`))));
}

/**
 * Stops a part and removes it from the state file. `wanted` is its name, its name in the mesh, or its path.
 * @returns the part's name, and the secrets that were deleted with it
 * @throws AmpError AMP-1502 if there is no such part
 */
export async function removePart(wanted: string): Promise<{ name: string; secrets: readonly string[] }> {
  await requireService();
  const before = await askService();
  const inMesh = before?.parts.find(({ agents }) => agents?.some(({ name }) => name === wanted))?.name;
  const [name, entry] = await editServiceFile((document, { parts }) => {
    const names = Object.keys(parts);
    const isAtPath = (partName: string) =>
      isSameTarget(parts[partName]!, { [describeEntry(parts[partName]!).kind]: resolve(wanted) });
    const found = names.find((name) => name === wanted) ?? inMesh ?? names.find(isAtPath);
    if (found === undefined || !names.includes(found)) {
      throw new AmpError(
        'AMP-1502',
        `This machine has no part "${wanted}".${suggest(wanted, names)}`,
        {},
        undefined,
        '"ampmesh status" lists the parts.',
      );
    }
    // A name such as 2026 is a number in YAML.
    if (!document.deleteIn(['parts', found])) document.deleteIn(['parts', Number(found)]);
    return [found, parts[found]!] as const;
  });
  await askService('reload');
  const isGone = (status: ServiceStatus | undefined) => !status?.parts.some((part) => part.name === name);
  if (!isGone(await awaitService(isGone, removeMs))) {
    throw new AmpError('AMP-1505', `${name} was removed from ${serviceFile()}, but has not stopped yet.`);
  }
  const agents = before?.parts.find((part) => part.name === name)?.agents ?? [];
  (await partKinds[describeEntry(entry).kind]?.())?.cleanUp?.(name);
  // The service does this too, but the next command may come sooner.
  for (const { did } of agents) await forgetAgent(before?.node.pid, did);
  const secrets = await removeSecrets(name, entry);
  settleGrants(name);
  leaveLimits(name, entry);
  return { name, secrets };
}

/** Deletes the secrets that only the removed part has named. Returns their names. */
function removeSecrets(name: string, entry: PartEntry): Promise<readonly string[]> {
  const { parts } = readServiceState();
  const inherited = readInheritedGrants().get(name)?.secrets ?? [];
  const kept = [...inherited, ...Object.values(parts).flatMap(listGrantedSecrets)];
  const unused = listGrantedSecrets(entry).filter(
    (secret) => isSecret(secret) && !nodeVariable.test(secret) && !kept.includes(secret),
  );
  return saveServiceVariables(Object.fromEntries(unused.map((variable) => [variable, undefined])));
}

/** Turns a file's or folder's name into a part's, as `ampmesh share` does. */
export function toPartName(text: string): string {
  return text.replaceAll(/^[^\p{L}\p{N}]+|[^\p{L}\p{N} ._-]/gu, '').slice(0, 56) || 'documents';
}

/** A part that is added before the grants are written out would get those of an earlier release. */
async function requireService(): Promise<void> {
  if (!existsSync(serviceFile())) {
    const todo = 'Run "ampmesh up" to create a mesh, or "ampmesh up LINK" to join one.';
    throw new AmpError('AMP-1502', 'This machine has no service yet.', {}, undefined, todo);
  }

  const earlier = existsSync(inheritedGrantsFile()) ? undefined : await askService();
  if (earlier !== undefined && earlier.fileProblem === undefined) {
    const what = `The service still runs release ${earlier.release}.`;
    throw new AmpError('AMP-1502', what, {}, undefined, 'Run "ampmesh up" first.');
  }
  await writeOutGrants();
}

function chooseName(names: readonly string[], entry: PartEntry, parts: ServiceState['parts']): string {
  const valid = names.filter((name) => partNamePattern.test(name) && !reservedNames.includes(name));
  if (valid.length === 0) {
    throw new AmpError('AMP-1502', `"${names[0]}" cannot name a part. ${partNameAdvice}`);
  }
  // Each part has a folder with its name, and file systems may ignore case.
  const holderOf = (name: string) =>
    Object.keys(parts).find((key) => key.toLowerCase() === name.toLowerCase());
  const chosen = valid.find(
    (name) => holderOf(name) === undefined || isSameTarget(parts[holderOf(name)!]!, entry),
  );
  if (chosen !== undefined) return holderOf(chosen) ?? chosen;
  const { target } = describeEntry(parts[holderOf(valid[0]!)!]!);
  const todo = `Choose another name with --name, or first run: ampmesh remove "${valid[0]}"`;
  throw new AmpError('AMP-1502', `The name "${valid[0]}" belongs to ${target}.`, {}, undefined, todo);
}

export function isSameTarget(a: PartEntry, b: PartEntry): boolean {
  const toKey = (entry: typeof a) => {
    const { kind, target } = describeEntry(entry);
    const path = resolveStatePath(target);
    return `${kind} ${entry.cwd} ${existsSync(path) ? realpathSync(path) : path}`;
  };
  return toKey(a) === toKey(b);
}

async function isNameUsedElsewhere(name: string): Promise<boolean> {
  const agents = await callNode<{ name: string; isHere: boolean }[]>('/agents');
  return agents?.some((agent) => agent.name === name && !agent.isHere) === true;
}

/** Returns `undefined` if the service's node is down or refuses. */
async function callNode<Answer>(path: string): Promise<Answer | undefined> {
  const pid = (await askService())?.node.pid;
  const node = listLocalNodes().find((localNode) => localNode.pid === pid);
  if (node === undefined) return undefined;
  return readView<Answer>(accessOf(node, 'operator', undefined), path).catch(() => undefined);
}

const stopped = (name: string, entry: PartEntry): PartStatus => ({
  name,
  ...describeEntry(entry),
  state: 'stopped',
});

/** Root's shares take the node's name only with the first part, so that no existing share is renamed. */
function chooseOwner({ owner, node, parts }: ServiceState): string {
  return owner ?? defaultOwner(Object.keys(parts).length === 0 ? node : {});
}
