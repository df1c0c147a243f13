/**
 * What each file of this node was used for. That decides whether its age deletes it, and which personal machines get it.
 *
 * Only its receivers know the hash of most files, so the hash suffices to fetch one. But a question and a deployment tell the
 * whole mesh the hashes of their files. Those files are *guarded*, here and in every copy.
 */
import { Readable } from 'node:stream';
import { text as readText } from 'node:stream/consumers';
import type { Did, NodeId, SpaceId } from '../../protocol/brand.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { Store } from '../../protocol/ports.ts';
import type { MeshPeer } from '../runtime/mesh-peer.ts';
import type { BlobStore } from './blob-store.ts';
import { type FileMessage, type FileUse, listHashes, readFileUses } from './read-file-use.ts';
import type { ValueStore } from './value-store.ts';

interface FileUsesComponents {
  readonly store: Store;
  readonly peer: MeshPeer;
  readonly blobs: BlobStore;
  readonly values: ValueStore;
}

export type FileUses = ReturnType<typeof openFileUses>;

export const fileUsesBucket = 'file-uses-1';
/** The most readers that are kept for a file; the latest stay. A job has one space, and few agents outside it. */
const readersMax = 256;
/** The input of a job with its passages is far smaller. */
const scannedBytesMax = 4 * 2 ** 20;
/** How long a record outlasts its file, or waits for it. A stored job may use a file that only other nodes have. */
const absentMs = 7 * 86_400_000;

export function openFileUses({ store, peer, blobs, values }: FileUsesComponents) {
  const read = (sha256: string): FileUse => JSON.parse(String(store.get(fileUsesBucket, sha256) ?? '{}'));

  const runFileListeners = new Set<(sha256: string) => void>();

  function note(sha256: string, change: FileUse): void {
    if (change.isOfRun) for (const listener of runFileListeners) listener(sha256);

    const before = read(sha256);
    const readers =
      change.readers && [...new Set([...(before.readers ?? []), ...change.readers])].slice(-readersMax);
    const after = { ...before, ...change, ...(readers && { readers }) };
    if (JSON.stringify(after) === JSON.stringify(before)) return;

    const value = JSON.stringify({ ...after, atMs: peer.nowMs() });
    store.commit([{ bucket: fileUsesBucket, key: sha256, value }]);
  }

  /** A call hands over the files that it names. A large input is a value of its own. */
  function noteCall({ to, blob }: FileMessage & { readonly blob?: string | undefined }, text: string): void {
    const node = peer.nodeOf(to as Did);
    if (node === undefined || isTrusted(node)) return;

    function give(input: string): void {
      for (const file of new Set(listHashes(input))) {
        if (read(file).isGuarded) note(file, { readers: [String(to)] });
      }
    }
    give(text);
    if (blob === undefined || (values.size(blob) ?? Infinity) > scannedBytesMax) return;
    readText(Readable.from(values.peek(blob)))
      .then(give)
      .catch((error: unknown) =>
        peer.events.note({ kind: 'blob-problem', sha256: blob, reason: String(error) }),
      );
  }

  const isTrusted = (node: string) => peer.tokens.identities.mayMachine(node, 'store');

  function isReader(sha256: string, node: NodeId): boolean {
    return (read(sha256).readers ?? []).some(
      (reader) =>
        peer.nodeOf(reader as Did) === node ||
        peer.spaces.machine
          .members(reader as SpaceId)
          ?.members.some(({ agent }) => peer.nodeOf(agent as Did) === node),
    );
  }

  peer.agents.watchMessages((message, text) => {
    if (message.type.startsWith('call')) {
      return peer.tokens.people.hasPersonal ? noteCall(message, text) : undefined;
    }
    // A claim may have many hashes of other things, such as commits.
    for (const [file, use] of readFileUses(message, text)) {
      if (!use.isNamed || blobs.size(file) !== undefined) note(file, use);
    }
  });

  // The question of another node may attach a file that this one holds, such as the result of an earlier step.
  peer.trail.watch((message, way) => {
    if (way !== 'received' || message.type !== 'broadcast' || message.attachments === undefined) return;
    for (const [file, { isGuarded }] of readFileUses(message, JSON.stringify(message.attachments))) {
      if (isGuarded && blobs.size(file) !== undefined) note(file, { isGuarded });
    }
  });

  return {
    note,
    read,
    maySend: (sha256: string, node: NodeId) =>
      !read(sha256).isGuarded || isTrusted(node) || isReader(sha256, node),
    /** Whether this node has given a personal machine a file, which the other holders may refuse it. */
    owes: (sha256: string, node: NodeId) =>
      isTrusted(peer.self) && !isTrusted(node) && isReader(sha256, node),

    /** A new upload is the client's own again, until a job or a message uses it. */
    noteUpload(sha256: string): void {
      if (read(sha256).isTemporary) note(sha256, { isTemporary: false });
    },

    /** A file without a record is an upload, or of unknown origin. */
    mayExpire(sha256: string): boolean {
      const { isTemporary, isNamed } = read(sha256);
      return isTemporary === true && !isNamed;
    },

    /** Calls the listener for each file that is a part of a run, now and from now on. */
    watchRunFiles(listener: (sha256: string) => void): void {
      runFileListeners.add(listener);
      for (const { key, value } of store.scan(fileUsesBucket, '', '', Number.MAX_SAFE_INTEGER)) {
        if (JSON.parse(String(value)).isOfRun) listener(key);
      }
    },

    /** Deletes this node's copy. Returns whether it had one. @throws AmpError AMP-1502 while stored work needs it */
    remove(sha256: string): boolean {
      if (peer.keeping.holdsFile(sha256)) {
        throw new AmpError('AMP-1502', 'A stored job, task or deployment needs this file.');
      }
      const isHere = blobs.size(sha256) !== undefined;
      if (isHere) blobs.remove(sha256);
      store.commit([{ bucket: fileUsesBucket, key: sha256, value: null }]);
      return isHere;
    },

    forgetAbsent(): void {
      const gone = store
        .scan(fileUsesBucket, '', '', Number.MAX_SAFE_INTEGER)
        .filter(
          ({ key, value }) =>
            blobs.size(key) === undefined && JSON.parse(String(value)).atMs < peer.nowMs() - absentMs,
        );
      store.commit(gone.map(({ key }) => ({ bucket: fileUsesBucket, key, value: null })));
    },
  };
}
