/** The signing worker. It signs the queued slots in order and exits after an idle timeout. */
import { workerData } from 'node:worker_threads';
import { createSigner, type Sign } from './private-key.ts';
import { openSlots, slotCount, slotStates } from './slots.ts';

const idleMs = 30_000;
const keysMax = 1_024;
const { slots, next } = openSlots(workerData as SharedArrayBuffer);
const keys = new Map<string, Sign>();
const { waiting, signing, signed } = slotStates;

for (let at = 0; Atomics.wait(next, 0, at, idleMs) !== 'timed-out'; at = (at + 1) % slotCount) {
  const { state, length, seed, signature, message } = slots[at]!;
  if (Atomics.compareExchange(state, 0, waiting, signing) !== waiting) continue;
  const name = Buffer.from(seed).toString('latin1');
  if (keys.size === keysMax) keys.clear();
  if (!keys.has(name)) keys.set(name, createSigner(Buffer.from(seed)));
  // The binding of libsodium cannot read shared memory.
  signature.set(keys.get(name)!(Buffer.from(message.subarray(0, length[0]))));
  Atomics.store(state, 0, signed);
}
