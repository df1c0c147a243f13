/** Downloads other agents' files as streams from the node. The size stated in a message is verified, not trusted. */
import { createWriteStream, mkdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { ConstantBackoff, handleType, retry } from 'cockatiel';
import type { Agent } from '../../client/connection/index.ts';
import { renameFlushed } from '../../node/internal.ts';
import { AmpError } from '../../protocol/errors.ts';

interface NamedFile {
  readonly sha256: string;
  /** The agent that mentioned it. */
  readonly from: string;
}

/** `fetch` throws a TypeError when the node is gone. The agent attaches to another node within moments. */
const retrying = retry(handleType(TypeError), { maxAttempts: 3, backoff: new ConstantBackoff(1_000) });

/** @throws AmpError AMP-1331 for more than `bytesMax`, AMP-1334 when no node has it */
export async function readSmallFile(agent: Agent, file: NamedFile, bytesMax: number): Promise<Buffer> {
  return buffer(await openFile(agent, file, bytesMax));
}

/** The file appears at `path` only when it is whole. @throws AmpError as {@link readSmallFile} */
export async function saveFile(
  agent: Agent,
  file: NamedFile,
  path: string,
  bytesMax = Infinity,
): Promise<void> {
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  const partial = `${dirname(path)}/${crypto.randomUUID()}.partial`;
  await retrying.execute(async () =>
    pipeline(await openFile(agent, file, bytesMax), createWriteStream(partial, { flush: true })),
  );
  renameFlushed(partial, path);
}

async function openFile(agent: Agent, { sha256, from }: NamedFile, bytesMax: number) {
  const { url, authorization } = agent.blobs.address(sha256);
  const { ok, body, headers } = await fetch(`${url}?from=${from}`, { headers: { authorization } });
  if (ok && body !== null && Number(headers.get('content-length')) <= bytesMax) return body;
  await body?.cancel();
  if (!ok) throw new AmpError('AMP-1334', `No node has the file ${sha256}.`);
  throw new AmpError('AMP-1331', `The file is larger than ${bytesMax} bytes. Download it from ${url}.`);
}
