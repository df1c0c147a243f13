/** The audiences of files that were attached to private questions. Each copy of such a file keeps its rule. */
import { createHash } from 'node:crypto';
import * as z from 'zod';
import { AmpError } from '../../protocol/errors.ts';
import type { Store } from '../../protocol/ports.ts';
import { decide, type Identity } from '../../protocol/privacy/index.ts';
import type { Access } from '../permissions/index.ts';
import type { Identities } from '../runtime/tokens/index.ts';
import type { BlobStore } from './blob-store.ts';

const name = z.string().max(200);
/** A reader must be within each of them. */
export const audiencesSchema = z.array(z.array(name).max(600)).min(1).max(65);
const ruleSchema = z.object({
  audiences: audiencesSchema,
  owner: z.object({ signer: name.optional(), person: name.optional() }),
});
type BlobRule = z.infer<typeof ruleSchema>;

export type BlobAudiences = ReturnType<typeof openBlobAudiences>;

const bucket = 'blob-audiences-1';

export function openBlobAudiences(store: Store, blobs: BlobStore, identities: Identities) {
  const read = (sha256: string): BlobRule | undefined =>
    JSON.parse(String(store.get(bucket, sha256) ?? 'null')) ?? undefined;
  const write = (key: string, rule: BlobRule | null) =>
    store.commit([{ bucket, key, value: rule && JSON.stringify(rule) }]);

  for (const { key } of [...store.scan(bucket, '', '', Number.MAX_SAFE_INTEGER)]) {
    if (blobs.size(key) === undefined) write(key, null);
  }

  function admits(sha256: string, identify: () => Identity): boolean {
    const { audiences = [], owner } = read(sha256) ?? {};
    return audiences.every(
      (audience) => decide(identify(), 'use', { kind: 'question', name: sha256, audience, owner }).isAllowed,
    );
  }
  const mayRead = (sha256: string, access: Access) => admits(sha256, () => identities.ofAccess(access));

  /** For an outsider, the file does not exist. @throws AmpError AMP-1334 */
  function checkReader(sha256: string, access: Access): void {
    if (!mayRead(sha256, access)) {
      throw new AmpError('AMP-1334', `No reachable node can send the blob ${sha256}: none has it.`, {
        sha256,
        reason: 'absent',
      });
    }
  }

  return {
    read,
    mayRead,
    checkReader,
    /** A trusted machine applies the rule to its own clients. */
    maySend: (sha256: string, node: string) =>
      identities.mayMachine(node, 'store') || admits(sha256, () => identities.resolve(node, node, node)),
    /** Adopts the rule of a blob's original. Call this before the copy is stored. */
    adopt: (sha256: string, rule: unknown) => write(sha256, ruleSchema.parse(rule)),
    restrict(sha256: string, audiences: BlobRule['audiences'], access: Access): void {
      checkReader(sha256, access);
      const { signer, person } = identities.ofAccess(access);
      if (blobs.size(sha256) !== undefined) write(sha256, { audiences, owner: { signer, person } });
    },
    /** A client that has the content may send it to anybody. @throws AmpError AMP-1330 */
    async release(sha256: string, content: AsyncIterable<Uint8Array>): Promise<void> {
      const digest = createHash('sha256');
      for await (const chunk of content) digest.update(chunk);
      if (digest.digest('hex') !== sha256) {
        throw new AmpError('AMP-1330', 'The content does not have this SHA-256.', { sha256 });
      }
      write(sha256, null);
    },
  };
}
