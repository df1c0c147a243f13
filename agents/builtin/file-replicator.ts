/**
 * Files outlive the node that they were first kept at: an agent keeps what it made again wherever it re-attaches, and
 * fetches what it was given before it begins to think.
 */
import type { Agent, Situation } from '../../client/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { FileReference } from '../../protocol/messages.ts';
import { readHead, streamFile } from './file-stream.ts';
import { think } from './interruptible-wait.ts';
import { readLargeTable } from './large/large-tables.ts';
import { formByHead, formByName, headBytes } from './work/file-form.ts';
import { readCorrections } from './work/table/corrections.ts';
import { tableBytesMax } from './work/table/table.ts';
import type { GivenFile, OutputFile } from './work/work.ts';

/** Own files remembered for keeping again; the oldest are let go first (judgement). */
const keptBytesMax = 64 * 1024 * 1024;
/** Files of one ask that are fetched (judgement). */
const filesMax = 32;
const retryMs = 1_000;
const triesMax = 10;

export interface FileKeeper {
  /** Keep a file at the agent's node, now and after each re-attachment. */
  keep: Situation['keep'];
}

/** The keeper of one agent's own files. */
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
 * The files of the job. A node that held one may just have died: whoever else has it, or its owner elsewhere, is asked
 * again for a while.
 * @throws AmpError AMP-1334 when nobody has it.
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
      await think(retryMs, situation.signal);
    }
  }
}

/** What is too large to hold, by hash and question: read once for all agents of this process, however often they look. */
const large = new Map<string, Promise<GivenFile>>();
/** Judgement: each takes some ten megabytes. */
const largeMax = 4;

async function readAttachment(
  file: FileReference,
  situation: Pick<Situation, 'view' | 'read' | 'signal' | 'agent'>,
): Promise<GivenFile> {
  const { name, mediaType, sha256 } = file;
  const isLarge = file.bytes > tableBytesMax || /\.parquet$/i.test(name);
  if (!isLarge) return { name, mediaType, bytes: await situation.read(file) };
  // The question may say how the table is meant.
  const key = `${sha256} ${situation.view.goal}`;
  const attachment = large.get(key) ?? readLarge(file, situation);
  large.set(key, attachment);
  if (large.size > largeMax) large.delete(large.keys().next().value!);
  attachment.catch(() => large.delete(key));
  return { ...(await attachment), name };
}

/** Of a table what can be said of all its rows, of anything else its beginning. */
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
