/** Transfers the large values of direct calls. A node holds them only in memory, so the sender can upload them again. */

import { utf8 } from '../../protocol/bytes.ts';
import type { Arrivals } from '../../protocol/calls/index.ts';
import { limits } from '../../protocol/limits.ts';
import { type CallValues, delayMsMax, InlineBudget } from '../calls/index.ts';
import type { BlobTransfers } from './blobs.ts';

interface SentValue {
  readonly sha256: string;
  readonly bytes: Uint8Array;
  readonly endsAt: number;
}

/** The size of the values that are retained for {@link restore}. The oldest are dropped first. */
const sentBytesMax = limits.longBytesMax;
/** The tries of a download span 10.5 s, in which a restarted node gets the value from its sender again. */
const valueTriesMax = 7;
/** After the node has refused a value of a burst, the next ones travel in messages for this long. */
const burstPauseMs = 10_000;

export function openCallValues(
  transfers: BlobTransfers,
  whileConnected: <Result>(work: () => Promise<Result>) => Promise<Result>,
  mayLoseNode: boolean,
  reportsArrivals: () => boolean,
): CallValues & { noteArrivals(arrivals: Arrivals): void; restore(): Promise<void>; close(): void } {
  /** The values that were sent, each with the timer of its call's deadline. */
  const sent = new Map<SentValue, ReturnType<typeof setTimeout>>();
  let sentBytes = 0;
  const budget = new InlineBudget();
  let burstsRefusedAtMs = Number.NEGATIVE_INFINITY;
  let isClosed = false;

  const queryOf = (endsAt: number) =>
    `?value=${Math.min(delayMsMax, Math.max(0, Math.ceil(endsAt - Date.now())))}`;

  function forget(value: SentValue): void {
    clearTimeout(sent.get(value));
    if (sent.delete(value)) sentBytes -= value.bytes.length;
  }

  function retain(value: SentValue): void {
    sent.set(
      value,
      setTimeout(() => forget(value), Math.min(delayMsMax, value.endsAt - Date.now())),
    );
    sentBytes += value.bytes.length;
    for (const oldest of sent.keys()) if (sentBytes > sentBytesMax) forget(oldest);
  }

  async function keep(bytes: Uint8Array, endsAt: number): Promise<string> {
    const sha256 = await transfers.identify('The value', bytes);
    await whileConnected(() => transfers.upload(sha256, queryOf(endsAt), bytes));
    if (mayLoseNode && !isClosed) retain({ sha256, bytes, endsAt });
    return sha256;
  }

  return {
    until: (endsAt) => ({ keep: (bytes) => keep(bytes, endsAt) }),
    async pace(json, endsAt) {
      const mayUpload = performance.now() - burstsRefusedAtMs > burstPauseMs;
      const leftMs = reportsArrivals() ? endsAt - Date.now() : 0;
      if (!mayUpload || (await budget.admit(json.length, leftMs))) return undefined;

      // A node without room for values still passes messages.
      return keep(utf8(json), endsAt).catch(() => {
        burstsRefusedAtMs = performance.now();
        return undefined;
      });
    },
    noteArrivals: (arrivals) => budget.noteArrivals(arrivals),
    fetch: (sha256, from) =>
      transfers.download(sha256, `?from=${encodeURIComponent(from)}&value`, valueTriesMax),
    forget(sha256) {
      const value = sent.keys().find((key) => key.sha256 === sha256);
      if (value !== undefined) forget(value);
    },
    async restore() {
      // The newest are the most likely to be unread.
      for (const { sha256, bytes, endsAt } of [...sent.keys()].reverse()) {
        await transfers.upload(sha256, queryOf(endsAt), bytes);
      }
    },
    close() {
      isClosed = true;
      for (const value of sent.keys()) forget(value);
    },
  };
}
