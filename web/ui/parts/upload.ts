/** Files that the user attaches to a question. */
import { useEffect, useState } from 'preact/hooks';
import { sha256 } from '../../../client/connection/index.ts';
import { toHex } from '../../../protocol/bytes.ts';
import type { FileReference } from '../../../protocol/messages.ts';
import { callNode } from './node-calls.ts';

/** A browser hashes a file only as a whole, in memory. */
const fileBytesMax = 256 * 2 ** 20;
const filesMax = 64;

/** Receives the files that are dropped anywhere in the window. Returns whether some are being dragged over it. */
export function useDroppedFiles(add: (files: readonly File[]) => void): boolean {
  const [isOver, setOver] = useState(false);
  useEffect(() => {
    const gone = new AbortController();
    function onDrag(event: DragEvent): void {
      if (!event.dataTransfer?.types.includes('Files')) return;
      event.preventDefault();
      setOver(event.type === 'dragover');
      if (event.type === 'drop') add([...event.dataTransfer.files]);
    }
    for (const type of ['dragover', 'dragleave', 'drop'] as const) {
      addEventListener(type, onDrag, { signal: gone.signal });
    }
    return () => gone.abort();
  }, []);
  return isOver;
}

/** Sends the files that the node does not have yet. */
export async function uploadFiles(files: readonly (File | FileReference)[]) {
  if (files.length > filesMax) {
    throw new Error(`You can attach at most ${filesMax} files. Put them into a zip archive.`);
  }
  const sent: Awaited<ReturnType<typeof sendFile>>[] = [];
  for (const file of files) {
    const name = sent.some((earlier) => earlier.name === file.name)
      ? `${sent.length + 1}-${file.name}`
      : file.name;
    sent.push(
      'sha256' in file ? { sha256: file.sha256, bytes: file.bytes, name } : await sendFile(file, name),
    );
  }
  return sent;
}

async function sendFile(file: File, name: string) {
  if (file.size === 0) throw new Error(`${file.name} is empty: remove it.`);
  if (file.size > fileBytesMax) throw new Error(`${file.name} is over 256 MiB: use “ampmesh ask --attach”.`);
  const bytes = await file.arrayBuffer().catch((cause: unknown) => {
    throw new Error(`${file.name} cannot be read. If it is a folder, attach its files.`, { cause });
  });
  // Over plain HTTP from another machine a browser offers no cryptography.
  const hash = toHex(
    crypto.subtle
      ? new Uint8Array(await crypto.subtle.digest('SHA-256', bytes))
      : sha256(new Uint8Array(bytes)),
  );
  await callNode(`blobs/${hash}`, { method: 'PUT', body: file });
  return { sha256: hash, bytes: file.size, name };
}
