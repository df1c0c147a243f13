/**
 * Offloads signing to a worker thread under heavy load. The main thread never waits: it computes a signature itself if
 * the worker has not finished, and Ed25519 is deterministic, so the result is the same.
 */
import { extname } from 'node:path';
import { Worker } from 'node:worker_threads';
import { openSlots, slotBytesMax, slotCount, slotStates } from './slots.ts';

/** The worker uses about 10 MB, so it starts only at this many signatures per second. A heuristic value. */
const floodPerSecond = 1_000;
const { free, waiting, signing, signed } = slotStates;

export class SigningThread {
  #ring: ReturnType<typeof openSlots> | undefined;
  /** Slots whose signature has not been collected yet. */
  readonly #lent = new Set<object>();
  #second = { endMs: 0, count: 0 };

  /**
   * Queues a signature. Returns a one-shot getter that yields `undefined` if it is not ready, or `undefined` if not
   * queued.
   */
  begin(seed: Uint8Array, bytes: Uint8Array): (() => Uint8Array | undefined) | undefined {
    if (this.#ring === undefined) return void this.#startInFlood();
    const { slots, next } = this.#ring;
    const slot = slots[next[0]!]!;
    if (bytes.length > slotBytesMax || this.#lent.has(slot) || Atomics.load(slot.state, 0) === signing) {
      return undefined;
    }
    this.#lent.add(slot);
    slot.seed.set(seed);
    slot.message.set(bytes);
    slot.length[0] = bytes.length;
    Atomics.store(slot.state, 0, waiting);
    Atomics.store(next, 0, (next[0]! + 1) % slotCount);
    Atomics.notify(next, 0);
    return () => {
      this.#lent.delete(slot);
      const state = Atomics.compareExchange(slot.state, 0, waiting, free);
      return state === signed ? slot.signature.slice() : undefined;
    };
  }

  #startInFlood(): void {
    const nowMs = performance.now();
    if (nowMs > this.#second.endMs) this.#second = { endMs: nowMs + 1_000, count: 0 };
    if (++this.#second.count < floodPerSecond) return;
    this.#ring = openSlots();
    const program = new URL(`./signing-worker${extname(import.meta.url)}`, import.meta.url);
    new Worker(program, { workerData: this.#ring.memory, env: {}, execArgv: [] })
      .on('error', (error: Error) =>
        process.emitWarning(`Signing stays on the main thread: ${error.message}`),
      )
      .on('exit', (code) => {
        // A worker that failed is not restarted.
        if (code === 0) this.#ring = undefined;
      })
      .unref();
  }
}
