/** Reads the first bytes of an attached file, so that an agent can decide whether to offer. */
import type { Agent } from '../../client.ts';
import { BoundedMap } from '../../protocol/collections/bounded.ts';
import type { FileReference } from '../../protocol/messages.ts';
import { readHead, streamFile } from './file-stream.ts';
import { type FileForm, formByHead, headBytes } from './work/file-form.ts';

export interface Glance {
  readonly head: Uint8Array;
  /** The file type, detected from the first bytes. */
  readonly form: FileForm;
}

/** Fetches the beginning of a file. Returns `undefined` on timeout. */
export type Look = (file: FileReference, asker: string, bytesMax?: number) => Promise<Glance | undefined>;

/**
 * Timeout for the first bytes, generous for a busy host. The requester waits for agents that report that they are
 * evaluating.
 */
const lookMs = 5_000;
/** Files remembered; the oldest is forgotten first. */
const knownMax = 64;

/** Returns a function that fetches the beginning of a file through the agent's node, once per file. */
export function createLook(agent: Pick<Agent, 'blobs'>): Look {
  const known = new BoundedMap<string, Promise<Glance | undefined>>(knownMax);
  return (file, asker, bytesMax = headBytes) => {
    const key = `${file.sha256} ${bytesMax}`;
    const glance = known.get(key) ?? lookOnce(agent, { sha256: file.sha256, from: asker, bytesMax });
    known.set(key, glance);
    return glance;
  };
}

async function lookOnce(
  agent: Pick<Agent, 'blobs'>,
  { bytesMax, ...told }: { sha256: string; from: string; bytesMax: number },
): Promise<Glance | undefined> {
  try {
    const chunks = await streamFile(agent, { ...told, signal: AbortSignal.timeout(lookMs) });
    const head = await readHead(chunks, bytesMax);
    return { head, form: formByHead(head.subarray(0, headBytes)) };
  } catch {
    // The file is not available yet, so the caller decides by its name.
    return undefined;
  }
}
