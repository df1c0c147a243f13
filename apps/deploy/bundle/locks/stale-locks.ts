/**
 * Finds Python lock files that no longer match what the project asks for. The other managers refuse a stale lock themselves.
 * So would `uv sync --locked`, but also a current one on a host that uses another index.
 */
import { posix } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { refuseProject } from '../omitted.ts';
import { folderOf, pyproject, type ReadText, readManifest, type UvPackage, uvLock } from './manifests.ts';

interface Requirement {
  readonly name: string;
  readonly extras: readonly string[];
  readonly specifier: string;
}

/** With one of these, uv records no range of versions. */
const sourceFields = ['git', 'url', 'path', 'directory', 'editable', 'virtual'];
/** Matches a requirement that installs the project's own dependencies, or another list. */
const indirectLine = /^(-r|--requirement|(-e +)?\.(\[|\/?\s*$))/m;

/** Returns warnings. @throws AmpError AMP-1502 if a dependency was added or changed */
export function checkUvLock(read: ReadText): readonly string[] {
  return readManifest(read, 'uv.lock', uvLock).package.flatMap((locked) => checkUvPackage(read, locked));
}

function checkUvPackage(read: ReadText, locked: UvPackage): readonly string[] {
  const folder = folderOf(locked);
  const isOfEarlyUv = locked.metadata === undefined && locked.dependencies.length > 0;
  if (folder === undefined || isOfEarlyUv) return [];

  const path = posix.join(folder, 'pyproject.toml');
  const { dependencies, dynamic } = readManifest(read, path, pyproject).project;
  if (read(path) === undefined || dynamic.includes('dependencies')) return [];

  const wanted = dependencies.flatMap(parseRequirement);
  const recorded = (locked.metadata?.['requires-dist'] ?? []).filter(
    ({ marker }) => !/\bextra ==/.test(marker),
  );
  const isRecorded = ({ name, extras, specifier }: Requirement) =>
    recorded.some(
      (entry) =>
        entry.name === name &&
        extras.every((extra) => entry.extras.includes(extra)) &&
        (sourceFields.some((field) => field in entry) || isSameRange(entry.specifier, specifier)),
    );

  const changed = wanted.filter((requirement) => !isRecorded(requirement));
  if (changed.length > 0) {
    throw refuseProject(`uv.lock is stale: ${path} has changed for ${listNames(changed)}.`, 'Run "uv lock".');
  }

  const removed = recorded.filter(({ name }) => !wanted.some((requirement) => requirement.name === name));
  return removed.length === 0 ? [] : [`uv.lock installs ${listNames(removed)}, which ${path} does not list.`];
}

/** Returns warnings, because a project may keep two different lists on purpose. */
export function checkRequirements(read: ReadText, lock: string): readonly string[] {
  const readList = (path: string) => (read(path) ?? '').split('\n').flatMap(parseRequirement);
  if (indirectLine.test(read(lock)!)) return [];

  const locked = readList(lock);
  const isLocked = ({ name, specifier }: Requirement) =>
    locked.some(
      (requirement) =>
        requirement.name === name &&
        (!/^==[^*]+$/.test(specifier) || isSameRange(requirement.specifier, specifier)),
    );

  const wanted = [
    ...readList('requirements.txt'),
    ...readManifest(read, 'pyproject.toml', pyproject).project.dependencies.flatMap(parseRequirement),
  ];
  const changed = wanted.filter((requirement) => requirement.name !== 'ampmesh' && !isLocked(requirement));
  if (changed.length === 0) return [];
  return [
    `Hosts install from ${lock}, which may be stale. It lacks ${listNames(changed)}, or has another version.`,
  ];
}

/** Whether a requirements file lacks a package that Poetry would install on every system. */
export function lacksPoetryDependency(read: ReadText, path: string): boolean {
  if (indirectLine.test(read(path)!)) return false;

  const { project, tool } = readManifest(read, posix.join(path, '../pyproject.toml'), pyproject);
  const { dependencies } = tool.poetry;
  const wanted = [
    ...project.dependencies.filter((dependency) => !dependency.includes(';')),
    ...Object.keys(dependencies).filter((name) => typeof dependencies[name] === 'string'),
  ];

  const listed = ['python', 'ampmesh', ...read(path)!.split('\n')].flatMap(parseRequirement);
  return wanted
    .flatMap(parseRequirement)
    .some(({ name }) => !listed.some((requirement) => requirement.name === name));
}

/** Reads a requirement of PEP 508. Returns nothing for an option, a path or a comment. */
function parseRequirement(line: string): Requirement[] {
  // Captures the name, the extras and the version range of a requirement such as `httpx[http2] >=0.27`.
  const found = /^\s*(\w[\w.-]*)\s*(?:\[([^\]]*)\]\s*)?(?:\(?\s*([<>=!~][^;#)\\]*)|[@;#]|$)/.exec(
    line.split(' --')[0]!,
  );
  if (found === null) return [];

  const [, name, extras = '', specifier = ''] = found;
  return [
    { name: normalizeName(name!), extras: extras.split(',').map(normalizeName).filter(Boolean), specifier },
  ];
}

function normalizeName(name: string): string {
  return name
    .trim()
    .toLowerCase()
    .replaceAll(/[-_.]+/g, '-');
}

function isSameRange(a: string, b: string): boolean {
  const toClauses = (range: string) => new Set(range.split(',').map(normalizeClause).filter(Boolean));
  return isDeepStrictEqual(toClauses(a), toClauses(b));
}

/** PEP 440 has several spellings of a version, such as `1.0-beta` and `1b0`. */
function normalizeClause(clause: string): string {
  return clause
    .toLowerCase()
    .replaceAll(/\s|(?<![a-z])v/g, '')
    .replaceAll(/(?<!\d)0+(?=\d)/g, '')
    .replace(/(?<=\d)-(?=\d)/, 'post')
    .replace(/preview|pre|rc/, 'c')
    .replace(/rev|r/, 'post')
    .replaceAll(/[-_.]?([a-z])[a-z]*[-_.]?0?/g, '$1')
    .replace(/(\.0)+(?![\d.])/, '');
}

function listNames(requirements: readonly Requirement[]): string {
  return [...new Set(requirements.map(({ name }) => name))].join(', ');
}
