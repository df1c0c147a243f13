/** The temporary folder of one task, for mesh tasks and queue tasks alike: its input files, and the files that it produces. */
import { mkdir, readdir, readFile, rm, stat } from 'node:fs/promises';
import { join, relative } from 'node:path';
import type { Agent } from '../../../client/connection/index.ts';
import type { FileReference } from '../../../protocol/messages.ts';
import { mediaTypeOfName, upload } from '../../documents/files/attachments.ts';
import { saveFile } from '../../host/fetch-file.ts';
import { createFileNames } from '../../host/file-names.ts';
import { createTaskFolder } from '../../host/watchdog.ts';

export interface TaskFolder {
  /** Removed when the task ends. It has the subfolders `in` and `out`. */
  readonly folder: string;
  readonly files: readonly { readonly name: string; readonly mediaType: string; readonly path: string }[];
  /** Files left here are attached to the result. */
  readonly out: string;
}

interface TaskInput {
  readonly files: readonly FileReference[];
  /** The agent that sent the files. */
  readonly from: string;
  readonly outputCountMax: number;
}

/** Larger outputs are streamed. Smaller ones go through the client, which uploads them again if the node is lost. */
const bufferedBytesMax = 32 * 2 ** 20;

export async function withTaskFolder<Value>(
  agent: Agent,
  { files: inputs, from, outputCountMax }: TaskInput,
  work: (place: TaskFolder) => Promise<Value>,
): Promise<{ readonly value: Value; readonly attachments: FileReference[] }> {
  const folder = createTaskFolder();
  const out = join(folder, 'out');
  try {
    await Promise.all([mkdir(join(folder, 'in')), mkdir(out)]);
    const names = createFileNames(join(folder, 'in'));
    const files = [];
    for (const file of inputs) {
      const path = join(folder, 'in', names.place(file.name));
      await saveFile(agent, { sha256: file.sha256, from }, path);
      files.push({ name: file.name, mediaType: file.mediaType, path });
    }
    const value = await work({ folder, files, out });
    const outputs = (await readdir(out, { recursive: true, withFileTypes: true })).filter((entry) =>
      entry.isFile(),
    );
    if (outputs.length > outputCountMax) {
      throw new Error(
        `it produced ${outputs.length} files, but a result can hold only ${outputCountMax}: pack them into an archive`,
      );
    }
    const attachments: FileReference[] = [];
    for (const entry of outputs) {
      const path = join(entry.parentPath, entry.name);
      const name = relative(out, path);
      const { size: bytes } = await stat(path);
      attachments.push(
        bytes > bufferedBytesMax
          ? await upload(agent, { path, name, bytes })
          : await agent.blobs.put(name, mediaTypeOfName(name), await readFile(path)),
      );
    }
    return { value, attachments };
  } finally {
    await rm(folder, { recursive: true, force: true, maxRetries: 3 });
  }
}
