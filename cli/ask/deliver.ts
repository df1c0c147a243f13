/**
 * Writes a job's result to a folder: `answer.md`, `job.json`, the deliverable's files, and other contributions' files
 * under `parts/`. The previous job's files move to `earlier/`. No other file is touched.
 */

import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join, posix, resolve, sep } from 'node:path';
import { createFileNames, type FileNames } from '../../apps/host/file-names.ts';
import { makeOutFolder } from '../../apps/host/out-folder.ts';
import { type Agent, composeAnswer, type JobAnswer, type JobResult } from '../../client.ts';
import type { Contribution } from '../../protocol/job/job-view.ts';
import type { Turn } from '../../protocol/job/messages.ts';
import type { FileReference } from '../../protocol/messages.ts';
import { isPrivateJob, privateOwnersOf } from '../../protocol/privacy/index.ts';
import { writeAnswerPage } from './answer-page.ts';
import { keepEarlier } from './earlier-result.ts';
import { summariseJob } from './job-summary.ts';
import { withFolderLock } from './lock-folder.ts';
import { relink } from './relink.ts';

export interface Delivery {
  readonly answer: JobAnswer;
  /** Paths of the files written, the answer first and `job.json` last. */
  readonly files: readonly string[];
  /** One sentence for each file that could not be fetched, with the reason. */
  readonly lost: readonly string[];
  /** The folder to which the previous result was moved, if there was one. */
  readonly earlier: string | undefined;
}

export interface DeliveryInit {
  readonly intent: string;
  readonly out: string;
  /** Paths of the attached files, and the earlier turns: for `ask --continue`. */
  readonly attach?: readonly string[];
  readonly conversation?: readonly Turn[] | undefined;
}

/** A contribution's file and its path in the output folder. */
interface PlacedFile {
  readonly file: FileReference;
  readonly author: Contribution['author'];
  readonly path: string;
  /** The output paths of all files of the same contribution, by their original names. */
  readonly places: ReadonlyMap<string, string>;
}

/** Simultaneous commands take turns, so each result is whole: the last in `out`, and the others under `earlier/`. */
export async function deliver(
  agent: Pick<Agent, 'blobs'>,
  result: JobResult,
  init: DeliveryInit,
): Promise<Delivery> {
  makeOutFolder(init.out);
  return withFolderLock(init.out, () => writeResult(agent, result, init));
}

async function writeResult(
  agent: Pick<Agent, 'blobs'>,
  result: JobResult,
  { intent, out, attach = [], conversation = result.view.team?.conversation }: DeliveryInit,
): Promise<Delivery> {
  const write = (path: string, content: string | Uint8Array) =>
    writeInto(out, path, content, isPrivateJob(result.view) ? 0o600 : undefined);
  const earlier = await keepEarlier(out);
  const names = createFileNames(out);
  const page = names.place('answer.md');
  const summary = names.place('job.json');
  const certificate = result.view.team?.verdict?.certificate;
  const certificatePath = certificate && names.place('certificate.json');
  const { files, placesOf } = placeFiles(result, names);
  const lost: string[] = [];
  const written: string[] = [];
  for (const file of files) {
    const bytes = await agent.blobs.get(file.file, file.author).catch((error: Error) => {
      lost.push(`${file.path} could not be fetched: ${error.message}`);
    });
    if (bytes !== undefined) written.push(await write(file.path, withLinks(file, bytes)));
  }
  if (certificatePath !== undefined) {
    written.push(await write(certificatePath, `${JSON.stringify(certificate, null, 2)}\n`));
  }
  const answer = composeAnswer(result, {
    certificateLink: certificatePath,
    rewrite: (text, contribution) => relink(text, placesOf.get(contribution.id) ?? new Map()),
  });
  await write(page, writeAnswerPage(result, answer, { placesOf, lost }));
  const kept = [page, ...written, summary];
  const facts = {
    ...summariseJob(result, intent, answer),
    written: kept,
    attached: attach.map((path) => resolve(path)),
    conversation,
    ...(isPrivateJob(result.view) && { privateOwners: privateOwnersOf(result.view) }),
  };
  await write(summary, `${JSON.stringify(facts, null, 2)}\n`);
  return { answer, files: kept.map((path) => join(out, path)), lost, earlier };
}

/**
 * Assigns output paths. The deliverable's files go at the top, others under their author's name, and duplicates are
 * written once.
 */
function placeFiles(result: JobResult, names: FileNames) {
  const { deliverable, contributions } = result;
  const files: PlacedFile[] = [];
  const placesOf = new Map<string, ReadonlyMap<string, string>>();
  const known = new Map<string, string>();
  const ordered = deliverable === undefined ? contributions : [deliverable, ...contributions];
  for (const contribution of new Set(ordered)) {
    const under =
      contribution === deliverable ? [] : ['parts', contribution.authorName ?? contribution.author.slice(-8)];
    const places = new Map<string, string>();
    const own = new Map<string, string>();
    for (const file of contribution.attachments) {
      const path = known.get(file.sha256) ?? names.place(file.name, ...under).replaceAll(sep, '/');
      // Two files of one name: links mean the first.
      if (!places.has(posix.normalize(file.name))) places.set(posix.normalize(file.name), path);
      if (known.has(file.sha256)) continue;
      own.set(file.sha256, path);
      files.push({ file, author: contribution.author, path, places });
    }
    // Equal files of one contribution have each their name; another's copy is the same file.
    for (const [sha256, path] of own) known.set(sha256, path);
    placesOf.set(contribution.id, places);
  }
  return { files, placesOf };
}

/** Rewrites links in Markdown, HTML and SVG files whose targets have moved. Other files stay byte-identical. */
function withLinks({ file, path, places }: PlacedFile, bytes: Uint8Array): Uint8Array | string {
  const isPage = /\.(?:md|markdown|html?|xhtml|svg)$/i.test(file.name);
  const writtenIn = posix.dirname(posix.normalize(file.name));
  const folder = posix.dirname(path);
  const isMoved = [...places].some(
    ([name, place]) => posix.relative(writtenIn, name) !== posix.relative(folder, place),
  );
  if (!isPage || !isMoved) return bytes;
  return relink(new TextDecoder().decode(bytes), places, { writtenIn, folder });
}

async function writeInto(
  out: string,
  path: string,
  content: Uint8Array | string,
  mode = 0o666,
): Promise<string> {
  const file = join(out, path);
  await mkdir(dirname(file), { recursive: true });
  // Fail instead of overwriting a file or following a link that appeared meanwhile.
  await writeFile(file, content, { flag: 'wx', mode });
  return path;
}
