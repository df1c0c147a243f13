/** Tests whether a path carries packets of full size. A handshake does not, so it passes an MTU black hole (RFC 2923). */
import type { Connection } from '@libp2p/interface';
import { PING_PROTOCOL } from '@libp2p/ping';

/** More than a jumbo frame holds. */
const echoBytes = 10 * 1024;

/** Resolves with whether the bytes came back. The ping protocol of every release returns whatever it gets. */
export async function echoLargePackets(connection: Connection): Promise<boolean> {
  try {
    const stream = await connection.newStream(PING_PROTOCOL);
    stream.send(new Uint8Array(echoBytes));

    let missingBytes = echoBytes;
    for await (const chunk of stream) {
      missingBytes -= chunk.byteLength;
      if (missingBytes <= 0) break;
    }
    stream.abort(new Error('answered'));
    return missingBytes <= 0;
  } catch {
    // Only the silence of the connection shows that the path is at fault.
    return false;
  }
}
