/** The ring buffer that the main thread shares with the signing worker. Each slot holds one signing request. */

export const slotCount = 256;
/** A longer message is signed on the main thread. */
export const slotBytesMax = 4_000;
/** Only the worker moves a slot out of `signing`, and no thread writes to the slot's message in that state. */
export const slotStates = { free: 0, waiting: 1, signing: 2, signed: 3 } as const;

const slotBytes = 8 + 32 + 64 + slotBytesMax;

export function openSlots(memory = new SharedArrayBuffer(4 + slotCount * slotBytes)) {
  const slots = Array.from({ length: slotCount }, (_, index) => {
    const at = 4 + index * slotBytes;
    return {
      state: new Int32Array(memory, at, 1),
      length: new Int32Array(memory, at + 4, 1),
      seed: new Uint8Array(memory, at + 8, 32),
      signature: new Uint8Array(memory, at + 40, 64),
      message: new Uint8Array(memory, at + 104, slotBytesMax),
    };
  });
  /** `next` holds the index of the slot that is filled next. */
  return { memory, slots, next: new Int32Array(memory, 0, 1) };
}
