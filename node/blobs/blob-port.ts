/**
 * Stores and loads long message content as blobs. The content is held in memory in full while it is read or written.
 */
import { createHash } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import type { BlobPort } from '../../protocol/long-content/index.ts';
import type { Access } from '../permissions/index.ts';
import type { BlobShares } from '../quotas/index.ts';
import type { BlobAudiences } from './blob-audiences.ts';
import type { BlobExchange } from './blob-exchange.ts';
import type { BlobStore } from './blob-store.ts';

/** Creates the blob port of one connection. Stored blobs count toward its token's disk quota. */
export type BlobPorts = (access: () => Access, address: string) => BlobPort;

export function createBlobPorts(
  {
    blobs,
    exchange,
    blobShares,
    audiences,
  }: {
    readonly audiences?: BlobAudiences;
    readonly blobs: BlobStore;
    readonly exchange: BlobExchange;
    readonly blobShares: BlobShares;
  },
  { bytesMax }: { readonly bytesMax: number },
): BlobPorts {
  return (access, address) => ({
    async keep(bytes) {
      const sha256 = createHash('sha256').update(bytes).digest('hex');
      await blobShares(access(), address).write(sha256, 0, only(bytes), bytesMax);
      return sha256;
    },
    async fetch(sha256, from) {
      await exchange.fetch(sha256, from, 'message');
      audiences?.checkReader(sha256, access());
      return buffer(blobs.read(sha256));
    },
  });
}

async function* only(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield bytes;
}
