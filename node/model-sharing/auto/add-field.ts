/** Adds the field `ampmesh` to the first JSON object of a reply, and leaves every other byte. */
import type { ForwardedReply } from '../forwarded-reply.ts';

export async function* addField(pieces: ForwardedReply['body'], value: object): AsyncGenerator<Buffer> {
  let isAdded = false;
  for await (const piece of pieces) {
    const at: number | undefined = isAdded ? undefined : findFirstField(piece);
    if (at === undefined) {
      yield piece;
      continue;
    }

    isAdded = true;
    yield Buffer.concat([
      piece.subarray(0, at),
      Buffer.from(`"ampmesh":${JSON.stringify(value)},`),
      piece.subarray(at),
    ]);
  }
}

function findFirstField(piece: Buffer): number | undefined {
  const opening =
    /^\s*\{(?=\s*")/.exec(piece.toString('latin1', 0, 64)) ??
    /^data: ?\{(?=\s*")/m.exec(piece.toString('latin1'));
  return opening === null ? undefined : opening.index + opening[0].length;
}
