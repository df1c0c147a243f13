/** Streams an attached file from the agent's node without buffering it. */
import type { Agent } from '../../client.ts';
import { AmpError } from '../../protocol/errors.ts';

export interface FileStreamInit {
  readonly sha256: string;
  /** The agent that mentioned the file. */
  readonly from: string | undefined;
  readonly signal: AbortSignal;
}

/** @throws AmpError AMP-1334 when the node cannot get it */
export async function streamFile(
  agent: Pick<Agent, 'blobs'>,
  { sha256, from, signal }: FileStreamInit,
): Promise<AsyncIterable<Uint8Array>> {
  const { url, authorization } = agent.blobs.address(sha256);
  const query = from === undefined ? '' : `?from=${encodeURIComponent(from)}`;
  const response = await fetch(`${url}${query}`, {
    headers: { authorization },
    signal,
  });
  if (response.ok && response.body !== null) return response.body;
  const problem = (await response.text()).slice(0, 300);
  throw new AmpError('AMP-1334', `The file ${sha256} could not be fetched: ${problem}.`, { sha256 });
}

/** The first bytes, at most `bytesMax`. */
export async function readHead(chunks: AsyncIterable<Uint8Array>, bytesMax: number): Promise<Uint8Array> {
  const parts: Uint8Array[] = [];
  let bytes = 0;
  for await (const part of chunks) {
    parts.push(part);
    bytes += part.length;
    if (bytes >= bytesMax) break;
  }
  return new Uint8Array(Buffer.concat(parts).subarray(0, bytesMax));
}
