/** Recognises the files of state queues by their content, because release 0.6.0 kept no list of them. */
import { singleUseMark } from '../../protocol/calls/index.ts';
import type { BlobStore } from '../blobs/blob-store.ts';

/** Such a file is a JSON string that holds a JSON object. */
const start = '"{\\"';
const singleUseStart = `${start}${singleUseMark}\\":`;
/** Smaller values did not travel as files. */
const bytesMin = 16 * 1024;
const bytesMax = 256 * 1024 * 1024;

export function isSingleUseFile(blobs: BlobStore, sha256: string): boolean {
  return blobs.readStart(sha256, singleUseStart.length) === singleUseStart;
}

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
