/** Converts a replication message into replica inputs and the signatures that must be verified before applying them. */

import type { Did } from '../../protocol/brand.ts';
import { fromBase64Url } from '../../protocol/bytes.ts';
import { accept, type Checked, refuse } from '../../protocol/errors.ts';
import type { SignatureClaim, Verified } from '../../protocol/signing/signing.ts';
import { Refused } from '../frames/byte-reader.ts';
import { type Checkpoint, checkpointSignature, readCheckpoint } from '../frames/checkpoint.ts';
import { type ForkProof, forkProofSignatures, readForkProof } from '../frames/fork-proof.ts';
import { type Frame, frameSignature, type HashBytes, readFrameRecord } from '../frames/frame.ts';
import { decodeRun } from '../frames/frame-run.ts';
import type { ReplicaInput } from '../replica/replica-types.ts';
import { readRanges, readSummary } from '../replica/summary-form.ts';
import { digestText, sealsIn } from '../texts/seal.ts';
import type { MemoryBody } from './memory-body.ts';

type WithoutShell<T> = T extends unknown ? Omit<T, 'atMs' | 'from'> : never;

/** A replica input without its timestamp and sender. */
export type ReceivedReplicaInput = WithoutShell<
  Extract<
    ReplicaInput,
    {
      type:
        | 'frame-received'
        | 'page-received'
        | 'summary-received'
        | 'range-requested'
        | 'proof-received'
        | 'checkpoint-received';
    }
  >
>;

export interface ReceivedBody {
  readonly inputs: readonly ReceivedReplicaInput[];
  /** The signatures to verify. If any is invalid, the whole message must be dropped. */
  readonly claims: readonly SignatureClaim[];
  /** Signers whose session keys the replica does not check itself. The caller must check their attachment records. */
  readonly signers: readonly { readonly author: Did; readonly key?: Did }[];
}

/** Reads a body that `readMemoryBody` has validated. `place` gives the reader's mesh and hash function. */
export function readBody(
  body: MemoryBody,
  place: { readonly mesh: string; readonly hash: HashBytes },
): Checked<ReceivedBody> {
  const { hash } = place;
  switch (body.kind) {
    case 'frames': {
      const frames: Frame[] = [];
      for (const record of body.frames) {
        const frame = readFrameRecord(record, hash);
        if (!frame.ok) return frame;
        frames.push(frame.value);
      }
      const inputs = frames.map((frame) => ({
        type: 'frame-received' as const,
        frame: frame as Verified<Frame>,
      }));
      if (!areSealedBy(frames, body.texts, hash)) return unsealedText();
      return accept({ inputs, claims: frames.map(frameSignature), signers: [] });
    }
    case 'page':
      return readPage(body, place);
    case 'want-texts':
    case 'texts':
    case 'erased':
      return accept({ inputs: [], claims: [], signers: [] });
    case 'summary': {
      const summary = readSummary(body.summary);
      return summary.ok ? plain({ type: 'summary-received', summary: summary.value }) : summary;
    }
    case 'ranges': {
      const ranges = readRanges(body.ranges);
      return ranges.ok ? plain({ type: 'range-requested', ranges: ranges.value }) : ranges;
    }
    case 'proof': {
      const proof = readForkProof(body.proof, hash);
      if (!proof.ok) return proof;
      const input = { type: 'proof-received', proof: proof.value as Verified<ForkProof> } as const;
      return accept({
        inputs: [input],
        claims: forkProofSignatures(proof.value),
        signers: [proof.value.left],
      });
    }
    case 'checkpoint': {
      const checkpoint = readCheckpoint(body.checkpoint);
      if (!checkpoint.ok) return checkpoint;
      const { value } = checkpoint;
      const input = { type: 'checkpoint-received', checkpoint: value as Verified<Checkpoint> } as const;
      return accept({ inputs: [input], claims: [checkpointSignature(value)], signers: [value] });
    }
  }
}

function plain(input: ReceivedReplicaInput): Checked<ReceivedBody> {
  return accept({ inputs: [input], claims: [], signers: [] });
}

function readPage(
  { space, author, epoch, run, hasMore, texts }: Extract<MemoryBody, { kind: 'page' }>,
  { mesh, hash }: { readonly mesh: string; readonly hash: HashBytes },
): Checked<ReceivedBody> {
  const bytes = fromBase64Url(run);
  if (bytes === undefined) return refuse('AMP-1701', 'The run of frames is not valid base64url.', 'run');
  const frames = decodeRun(bytes, { mesh, space, author: author as Did, epoch }, hash);
  if (frames instanceof Refused) {
    return refuse('AMP-1701', `The run of frames is invalid: ${frames.reason}.`, 'run');
  }
  if (!areSealedBy(frames, texts, hash)) return unsealedText();
  const input = { type: 'page-received', frames: frames as Verified<Frame>[], hasMore } as const;
  return accept({ inputs: [input], claims: frames.map(frameSignature), signers: [] });
}

function areSealedBy(
  frames: readonly Frame[],
  texts: readonly string[] | undefined,
  hash: HashBytes,
): boolean {
  if (texts === undefined) return true;

  const digests = new Set(frames.flatMap(sealsIn).map(({ digest }) => digest));
  return texts.map(fromBase64Url).every((text) => text !== undefined && digests.has(digestText(text, hash)));
}

const unsealedText = () => refuse('AMP-1701', 'A text matches no hash in its frames.', 'texts');
