/** Applies the machine's registry to paths. It does not scan contents, so it is fast enough for every listing of a share. */
import { existsSync, realpathSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { type AudienceRule, coversRule, decide, type Identity } from '../../protocol/privacy/index.ts';
import { findCopiedFiles, findMovedFiles, isSameFile, type SizedFile } from './copies.ts';
import { nameInside, openExclusions } from './exclusions.ts';
import { isNodeFolder, listPrivateAnswers } from './own-files.ts';
import {
  identifyPlace,
  listPlaces,
  type RegisteredShare,
  readExclusions,
  readRegistry,
  writeExclusions,
} from './registry.ts';
import { toCurrentLog } from './rotations.ts';
import { checkName, readNamedPaths, savedAnswer, type Withholding } from './withheld.ts';

/** Who can get the files. `mesh` is every member, with any model, and a `rule` stands for the readers of a share. */
export type Receivers =
  'mesh' | { readonly rule: AudienceRule } | readonly (Identity & { readonly isHosted?: boolean })[];

/** The share that sends the files. */
export interface SendingShare {
  /** If this is absent, the share's exclusions do not follow renames. */
  readonly agentFolder?: string | undefined;
  readonly exclude?: readonly string[] | undefined;
}

export interface ExitInit {
  /** The folder that the user named. An exclusion of it, or of a folder around it, does not apply. A private folder's rule does. */
  readonly root?: string | undefined;
  /** The real path of the only file in `root` that the share serves. The share has got its audience when it was added. */
  readonly file?: string | undefined;
  /** For a program: only credentials of known formats count, and not the patterns of a share around `root`. */
  readonly isCode?: boolean | undefined;
  /** Shares that need not have run on this machine, such as the `knowledge` of a project's agent files. */
  readonly declared?: readonly DeclaredShare[] | undefined;
  readonly share?: SendingShare | undefined;
}

export interface DeclaredShare extends AudienceRule {
  readonly name: string;
  readonly folder: string;
  readonly exclude?: readonly string[] | undefined;
}

/** Reads the registry once, so open an exit for each listing or request. @throws Error if the exclusions of `share` are damaged */
export function openExit(receivers: Receivers, init: ExitInit = {}) {
  const { agentFolder, exclude = [] } = init.share ?? {};
  const root = toRealPath(init.root ?? '/');
  const shares = [...readRegistry(), ...(init.declared ?? []).map(register)];
  const sender = shares.find((share) => agentFolder !== undefined && share.agentFolder === agentFolder);
  const others = shares.filter((share) => share !== sender);
  const isSenderPrivate = sender?.rule.audience !== undefined;

  const closed = shares.filter((share) => !admitsAll(share, receivers));
  const closedAt = new Map(closed.flatMap((share) => share.places.map((place) => [place, share] as const)));
  const findClosed = (path: string) =>
    closedAt.size === 0 ? undefined : (closedAt.get(path) ?? closedAt.get(identifyPlace(path) ?? ''));

  /** A private file also protects its rotations, and a database its journals. */
  function findClosedFile(path: string): RegisteredShare | undefined {
    if (closedAt.size === 0) return undefined;
    const share =
      findClosed(path) ??
      closedAt.get(toCurrentLog(path)) ??
      closedAt.get(path.replace(/-(?:wal|shm|journal)$/, ''));
    return init.file !== undefined && share?.places.includes(init.file) ? undefined : share;
  }

  const isNamed = readNamedPaths(exclude);
  const matched = agentFolder === undefined ? undefined : readExclusions(agentFolder)?.matched;
  const shareExclusions = openExclusions({ folder: root, patterns: exclude, matched: matched ?? {} });
  // A private share is how an owner gives a few people what an open share excludes.
  const foreign = (isSenderPrivate ? [] : others).flatMap(({ name, exclusions }) => {
    if (exclusions === undefined) return [];
    const rules = openExclusions(exclusions);
    const isAroundCode = init.isCode === true && Boolean(nameInside(exclusions.folder, root));
    return {
      name,
      folder: exclusions.folder,
      rules,
      usesPatterns: !isAroundCode && !rules.matches(root, true),
    };
  });
  const answers = new Map<string, readonly string[]>();

  function checkExclusions(path: string, isFolder: boolean): Withholding | undefined {
    const earlier = shareExclusions.findEarlierName(path);
    if (earlier !== undefined) return { rule: 'excluded', reason: `was excluded as ${earlier}` };

    const by = foreign.find(
      ({ rules, usesPatterns }) =>
        (usesPatterns && rules.matches(path, isFolder)) || rules.findEarlierName(path),
    );
    return by && { rule: 'excluded', reason: `is excluded from ${by.name}` };
  }

  /** Judges one real path, but not the folders around it. */
  function check(path: string, isFolder: boolean): Withholding | undefined {
    const share = isFolder ? findClosed(path) : findClosedFile(path);
    if (share !== undefined) return { rule: 'private-folder', reason: `is private as ${share.name}` };
    if (isFolder && isNodeFolder(path)) return { rule: 'node-data', reason: "holds a node's keys and data" };
    if (isFolder && nameInside(path, root) !== undefined) return undefined;

    const folder = dirname(path);
    if (!answers.has(folder)) answers.set(folder, listPrivateAnswers(folder));
    if (answers.get(folder)!.includes(basename(path))) return savedAnswer;

    if (shareExclusions.matches(path, isFolder)) return { rule: 'excluded', reason: 'is excluded' };
    if (exclude.length > 0 && isNamed(nameInside(root, path) ?? '')) return undefined;
    return checkName(basename(path), isFolder) ?? checkExclusions(path, isFolder);
  }

  /** Judges a file by its path below `root`, with `/` between folders. It need not exist, as in git history. */
  function checkRelativePath(file: string): Withholding | undefined {
    const steps = file.split('/');
    if (steps.some((step) => step.startsWith('.'))) return { rule: 'hidden', reason: 'is hidden' };

    let path = root;
    for (const [at, step] of steps.entries()) {
      path = join(path, step);
      const verdict = check(path, at < steps.length - 1);
      if (verdict !== undefined) return verdict;
    }
    return undefined;
  }

  /** Finds copies of protected files among those that `check` has passed. Only the whole set shows a copied folder. */
  function findCopies<File extends SizedFile>(files: readonly File[]): ReadonlyMap<File, Withholding> {
    const withholdings = new Map<File, Withholding>();
    function withhold(copies: readonly File[], verdict: Withholding): void {
      for (const file of copies) {
        if (!isNamed(nameInside(root, file.path) ?? '')) withholdings.set(file, verdict);
      }
    }

    // Inside a private folder, a share has the originals, which their owner has opened.
    const mayHaveCopies = isSenderPrivate || listEnclosing(init.file ?? root).some(findClosed);
    for (const share of closed.filter((registeredShare) => registeredShare !== sender)) {
      const moved = `seems to belong to the missing private folder ${share.name}. If that folder has moved there, run \`ampmesh add\` with its new path`;
      withhold(findMovedFiles(share, root, files), { rule: 'private-copy', reason: moved });
      const copied = `is a copy from the private folder ${share.name}`;
      if (!mayHaveCopies) withhold(findCopiedFiles(share, files), { rule: 'private-copy', reason: copied });
    }

    for (const { name, folder, rules } of foreign) {
      const copies = files.filter((file) => {
        const inside = nameInside(root, file.path);
        return folder !== root && inside && rules.excludes(inside) && isSameFile(join(folder, inside), file);
      });
      withhold(copies, { rule: 'excluded', reason: `is a copy of a file that ${name} excludes` });
    }
    return withholdings;
  }

  /** Records what the share's patterns have matched, so that every exit of this machine recognises it. */
  function save(): void {
    if (agentFolder !== undefined) writeExclusions(agentFolder, shareExclusions.toStored());
  }

  return { check, checkRelativePath, findCopies, isOwnExclusion: shareExclusions.matches, save };
}

function admitsAll({ name, rule }: RegisteredShare, receivers: Receivers): boolean {
  if (rule.audience === undefined) return true;
  if (receivers !== 'mesh' && 'rule' in receivers) return coversRule(rule, receivers.rule);
  if (receivers === 'mesh' || receivers.length === 0) return false;
  return receivers.every((receiver) => {
    const isBarredAsHosted = receiver.isHosted && rule.allowsHosted === false;
    return decide(receiver, 'use', { kind: 'folder', name, ...rule }).isAllowed && !isBarredAsHosted;
  });
}

function register({ name, folder, exclude = [], ...rule }: DeclaredShare): RegisteredShare {
  const exclusions = { folder: toRealPath(folder), patterns: exclude, matched: {} };
  return { name, rule, places: listPlaces(folder), exclusions };
}

export function toRealPath(path: string): string {
  return existsSync(path) ? realpathSync(path) : resolve(path);
}

/** A folder and all folders around it, the innermost first. */
export function listEnclosing(folder: string): readonly string[] {
  return dirname(folder) === folder ? [folder] : [folder, ...listEnclosing(dirname(folder))];
}
