/**
 * Lets a client split a WebSocket message into fragments of any size. `ws` keeps each fragment as a view of the chunk
 * in which it arrived, so many small fragments would hold far more memory than their bytes.
 */
import type { Duplex } from 'node:stream';
import type { WebSocket } from 'ws';

/** The private part of a socket of `ws`. `join-fragments.test.ts` fails if an upgrade changes it. */
interface ReceivingSocket {
  readonly _receiver: { _fragments: Buffer[] };
}

/** After each chunk of `wire`, copies the fragments of the unfinished message into one buffer. */
export function joinFragments(socket: WebSocket, wire: Duplex): void {
  const receiver = (socket as unknown as ReceivingSocket)._receiver;
  let open: { readonly room: Buffer; readonly filled: Buffer } | undefined;

  // `ws` has added its own listener before, so it has parsed the chunk.
  wire.on('data', () => {
    const fragments = receiver._fragments;
    if (fragments[0] !== open?.filled) open = undefined;
    if (fragments.length < 2) return;

    const bytes = fragments.reduce((sum, { length }) => sum + length, 0);
    const kept = open !== undefined && bytes <= open.room.length ? open : undefined;
    // Doubling keeps the copying linear in the size of the message.
    const room = kept?.room ?? Buffer.allocUnsafeSlow(2 * bytes);

    let offset = kept?.filled.length ?? 0;
    for (const fragment of fragments.slice(kept ? 1 : 0)) offset += fragment.copy(room, offset);
    open = { room, filled: room.subarray(0, bytes) };
    receiver._fragments = [open.filled];
  });
}
