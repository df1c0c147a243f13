/** Validates the files attached to a request, then streams them to the node. */
import { createHash } from 'node:crypto';
import { accessSync, constants, createReadStream, type Stats, statSync } from 'node:fs';
import { basename, dirname, extname, join, resolve } from 'node:path';
import type { Agent } from '../../../client/connection/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import type { FileReference } from '../../../protocol/messages.ts';
import type { Withheld } from '../../masking/withheld.ts';
import { listFolder } from '../host/list-folder.ts';
import { releaseDocuments } from './release-documents.ts';

export interface AttachedFile {
  readonly path: string;
  readonly bytes: number;
  /** The name that agents see. Files with the same name are distinguished by their folders. */
  readonly name: string;
}

/** The maximum number of attachments in one message. */
const attachmentsMax = 64;
const namedMax = 10;
const listedMin = 1_000;

export interface AttachInit {
  readonly filesMax?: number | undefined;
  /** Must tell the user. It is called for each folder that has such files. */
  readonly onWithheld: (withheld: readonly Withheld[]) => void;
}

/**
 * Replaces each folder with those of its files that may reach the whole mesh, and checks all files.
 * @throws AmpError AMP-1502
 */
export async function releaseAttachments(
  paths: readonly string[],
  { filesMax = attachmentsMax, onWithheld }: AttachInit,
): Promise<readonly AttachedFile[]> {
  const named = new Set(paths.map((path) => resolve(path)));
  const files: string[] = [];

  for (const path of paths) {
    if (lookAt(path).isFolder !== true) {
      files.push(path);
      continue;
    }

    const listed = expandFolder(path, Math.max(filesMax, listedMin));
    const init = { root: path, named: listed.filter((file) => named.has(resolve(file))) };
    const { released, withheld } = await releaseDocuments(listed, init);
    if (withheld.length > 0) onWithheld(withheld);
    if (released.length === 0) throw notSent([`${path} holds no files to attach`]);
    for (const file of released) files.push(file);
  }
  return checkAttachments(files, filesMax);
}

function notSent(problems: readonly string[]): AmpError {
  return new AmpError('AMP-1502', `The request was not sent: ${problems.join('; ')}.`, { files: problems });
}

/**
 * Checks files that the user has named one by one.
 * @throws AmpError AMP-1502 that names each one which cannot be sent, and why.
 */
export function checkAttachments(
  paths: readonly string[],
  filesMax = attachmentsMax,
): readonly AttachedFile[] {
  const unique = [...new Map(paths.map((path) => [resolve(path), path])).values()];
  const looked = unique.map((path) => ({ path, ...lookAt(path) }));
  const problems = looked.flatMap(({ path, info, problem = 'is empty' }) =>
    info !== undefined && info.size > 0 ? [] : [`${path} ${problem}`],
  );
  if (unique.length > filesMax) {
    problems.push(
      `there are more than ${filesMax} files: pack them into a zip archive, or use \`ampmesh share\``,
    );
  }
  if (problems.length > 0) throw notSent(problems);
  const names = new Map<string, number>();
  const byName = Map.groupBy(unique, (path) => basename(path));
  return looked.map(({ path, info }) => {
    const isShared = byName.get(basename(path))!.length > 1;
    const name = isShared ? `${basename(dirname(resolve(path)))}-${basename(path)}` : basename(path);
    const count = (names.get(name) ?? 0) + 1;
    names.set(name, count);
    return { path, bytes: info!.size, name: count === 1 ? name : `${count}-${name}` };
  });
}

/**
 * Files that become a task each; they may be empty.
 * @throws AmpError AMP-1502 that names those which cannot be sent, and why.
 */
export function checkTaskFiles(paths: readonly string[]): readonly AttachedFile[] {
  const looked = paths.map((path) => ({ path, ...lookAt(path) }));
  const problems = looked
    .filter(({ info }) => info === undefined)
    .map(({ path, problem }) => `${path} ${problem}`);
  if (problems.length === 0) {
    return looked.map(({ path, info }) => ({ path, bytes: info!.size, name: basename(path) }));
  }
  const more = problems.length > namedMax ? `; and ${problems.length - namedMax} more` : '';
  throw new AmpError('AMP-1502', `Nothing was added: ${problems.slice(0, namedMax).join('; ')}${more}.`, {
    files: problems,
  });
}

/** A folder stands for its visible files, without the empty ones. */
function expandFolder(path: string, listedMax: number): readonly string[] {
  const listed = listFolder(path, listedMax);
  const files = listed.files.filter(({ bytes }) => bytes > 0).map(({ file }) => join(path, file));
  const problems = listed.unread
    .slice(0, namedMax)
    .map(({ file, reason }) => `${join(path, file)} ${reason}`);
  if (listed.files.length > listedMax) problems.push(`${path} holds more than ${listedMax} files`);
  if (problems.length > 0) throw notSent(problems);
  return files;
}

function lookAt(path: string): {
  readonly info?: Stats;
  readonly problem?: string;
  readonly isFolder?: true;
} {
  let info: Stats;
  try {
    info = statSync(path);
    accessSync(path, constants.R_OK);
  } catch (error) {
    const isMissing = (error as NodeJS.ErrnoException).code === 'ENOENT';
    return { problem: isMissing ? 'does not exist' : `cannot be read (${(error as Error).message})` };
  }
  if (info.isDirectory()) return { problem: 'is a folder: attach its files', isFolder: true };
  if (!info.isFile()) return { problem: 'is not a file' };
  return { info };
}

const mediaTypes: Readonly<Record<string, string>> = {
  '.csv': 'text/csv',
  '.tsv': 'text/tab-separated-values',
  '.json': 'application/json',
  '.txt': 'text/plain',
  '.md': 'text/markdown',
  '.html': 'text/html',
  '.svg': 'image/svg+xml',
  '.ts': 'text/x-typescript',
  '.js': 'text/javascript',
  '.py': 'text/x-python',
  '.pdf': 'application/pdf',
  '.png': 'image/png',
  '.jpg': 'image/jpeg',
  '.jpeg': 'image/jpeg',
  '.gif': 'image/gif',
  '.webp': 'image/webp',
  '.docx': 'application/vnd.openxmlformats-officedocument.wordprocessingml.document',
  '.xlsx': 'application/vnd.openxmlformats-officedocument.spreadsheetml.sheet',
  '.zip': 'application/zip',
};

export function mediaTypeOfName(name: string): string {
  return mediaTypes[extname(name).toLowerCase()] ?? 'application/octet-stream';
}

/** Stream a file to the node; memory stays flat whatever its size. */
export async function upload(agent: Agent, { path, bytes, name }: AttachedFile): Promise<FileReference> {
  const hash = createHash('sha256');
  for await (const chunk of createReadStream(path)) hash.update(chunk as Buffer);
  const sha256 = hash.digest('hex');
  const { url, authorization } = agent.blobs.address(sha256);
  const body = createReadStream(path) as unknown as BodyInit;
  const response = await fetch(url, {
    method: 'PUT',
    body,
    headers: { authorization },
    duplex: 'half',
  } as RequestInit);
  if (!response.ok) {
    throw new AmpError('AMP-1331', `The node did not accept ${path}: ${await response.text()}`, { path });
  }
  return {
    sha256,
    bytes,
    mediaType: mediaTypeOfName(path),
    name,
  };
}
