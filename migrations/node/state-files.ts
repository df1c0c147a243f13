/** Release 0.6.0 kept no list of the files of state queues, so the sweep recognises them by their content. */
import type { BlobStore } from '../../node/blobs/blob-store.ts';

/** Such a file is a JSON string that holds a JSON object. */
const start = '"{\\"';
/** Smaller values did not travel as files. */
const bytesMin = 16 * 1024;
const bytesMax = 256 * 1024 * 1024;

/** Whether the file is a state, an input or an output as release 0.6.0 wrote them. */
export function isEarlierStateFile(blobs: BlobStore, sha256: string): boolean {
  const bytes = blobs.size(sha256) ?? 0;
  if (bytes <= bytesMin || bytes > bytesMax || blobs.readStart(sha256, start.length) !== start) return false;

  const fields = readFields(blobs.readStart(sha256, bytes));
  const has = (...names: string[]) => names.every((name) => fields.includes(name));
  const isStateOrOutput = fields.every((name) => ['value', 'types', 'name', 'error'].includes(name));
  return has('value') && (isStateOrOutput || has('skill', 'held', 'name'));
}

function readFields(text: string): readonly string[] {
  try {
    return Object.keys(JSON.parse(JSON.parse(text)));
  } catch {
    return [];
  }
}
