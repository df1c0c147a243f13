/**
 * Replicates job files so that they survive a node loss. An agent uploads its own files again after each reattachment,
 * and fetches its inputs before working.
 */

import { readCorrections } from '../../apps/documents/files/table/corrections.ts';
import { tableBytesMax } from '../../apps/documents/files/table/table.ts';
import { sleep } from '../../client/connection/index.ts';
import type { Agent, Situation } from '../../client.ts';
import { evictOldest } from '../../protocol/collections/bounded.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { FileReference } from '../../protocol/messages.ts';
import { readHead, streamFile } from './file-stream.ts';
import { readLargeTable } from './large/large-tables.ts';
import { formByHead, formByName, headBytes } from './work/file-form.ts';
import type { GivenFile, OutputFile } from './work/work.ts';

/** Total size of own files retained for re-upload. The oldest are evicted first. */
const keptBytesMax = 64 * 1024 * 1024;
/** The maximum number of files fetched for one request. */
const filesMax = 32;
const retryMs = 1_000;
const triesMax = 10;

export interface FileKeeper {
  /** Uploads a file to the agent's node, now and after each reattachment. */
  keep: Situation['keep'];
}

/** Creates the replicator for one agent's files. */
export function createKeeper(agent: Pick<Agent, 'blobs' | 'on'>): FileKeeper {
  const kept: OutputFile[] = [];
  let bytesKept = 0;
  agent.on('up', () => {
    // Where this fails the node is gone again, and the next attachment does it.
    for (const file of kept) agent.blobs.put(file.name, file.mediaType, file.bytes).catch(() => undefined);
  });
  return {
    async keep(name, mediaType, bytes) {
      kept.push({ name, mediaType, bytes });
      bytesKept += bytes.length;
      while (bytesKept > keptBytesMax && kept.length > 1) bytesKept -= kept.shift()!.bytes.length;
      return agent.blobs.put(name, mediaType, bytes);
    },
  };
}

/**
 * Fetches the job's files, retrying for a while in case a node that held one has just failed.
 * @throws AmpError AMP-1334 if no node has a file.
 */
export async function readAttachments(
  situation: Pick<Situation, 'view' | 'read' | 'signal' | 'agent'>,
): Promise<GivenFile[]> {
  for (let tries = 1; ; tries += 1) {
    try {
      const files = situation.view.files.slice(0, filesMax);
      return await Promise.all(files.map((file) => readAttachment(file, situation)));
    } catch (error) {
      if (!(error instanceof AmpError) || tries === triesMax) throw error;
      await sleep(retryMs, situation.signal);
    }
  }
}

/**
 * Caches summaries of large files by hash and question, so that all agents of this process read such a file only once.
 */
const large = new Map<string, Promise<GivenFile>>();
/** Each cached summary takes about 10 MB. */
const largeMax = 4;

async function readAttachment(
  file: FileReference,
  situation: Pick<Situation, 'view' | 'read' | 'signal' | 'agent'>,
): Promise<GivenFile> {
  const { name, mediaType, sha256 } = file;
  const isLarge = file.bytes > tableBytesMax || /\.parquet$/i.test(name);
  if (!isLarge) return { name, mediaType, bytes: await situation.read(file) };
  // The goal is part of the key, because the question may contain format hints.
  const key = `${sha256} ${situation.view.goal}`;
  const attachment = large.get(key) ?? readLarge(file, situation);
  large.set(key, attachment);
  evictOldest(large, largeMax);
  attachment.catch(() => large.delete(key));
  return { ...(await attachment), name };
}

/** Reads a large file: whole-table statistics for a table, and the beginning of anything else. */
async function readLarge(
  file: FileReference,
  { view, signal, agent }: Pick<Situation, 'view' | 'signal' | 'agent'>,
): Promise<GivenFile> {
  const { name, mediaType, sha256 } = file;
  const stream = (): Promise<AsyncIterable<Uint8Array>> =>
    streamFile(agent, { sha256, from: view.asker, signal });
  const form = formByName(file) ?? formByHead(await readHead(await stream(), headBytes));
  if (form !== 'table') return { name, mediaType, bytes: await readHead(await stream(), tableBytesMax) };
  return {
    name,
    mediaType,
    bytes: new Uint8Array(0),
    reading: await readLargeTable({ file, stream, signal, corrections: readCorrections(view.goal) }),
  };
}
