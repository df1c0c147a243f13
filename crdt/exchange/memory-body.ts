/** The schema of replication messages. Nodes send them in `memory` packets, and agents in `sync` messages. */
import * as z from 'zod';
import { matchReceived } from '../../protocol/decode.ts';
import { accept, type Checked } from '../../protocol/errors.ts';
import type { JsonObject } from '../../protocol/json.ts';
import * as f from '../../protocol/message-fields.ts';
import { messageIdPattern } from '../../protocol/message-id.ts';
import { attachmentSchema } from '../../protocol/records.ts';

/** Frames in one packet; each has 13 keys and about 600 bytes. */
export const framesPerPacketMax = 16;
/** Bytes of updates in one packet, before base64url. */
export const packetUpdateBytesMax = 32 * 1024;
/** Maximum size of a page of frames, so that its base64url fits in one string of a packet. */
export const memoryPageBytesMax = 40 * 1024;
/** Maximum number of attachment records in a packet. They authorize the session keys that signed its frames. */
export const proofsPerPacketMax = 8;

const attachments = z.array(attachmentSchema).max(proofsPerPacketMax);
/** Seals or erased claims in one message. */
export const namesPerPacketMax = 256;

/** Sealed texts. */
const texts = z.array(f.base64url).max(4_096);
const names = z.array(z.string().max(384)).max(namesPerPacketMax);
const epoch = z.string().regex(/^[0-9a-f]{32}$/);

/** Inner records are checked by `crdt`, which knows their form. */
const bodySchema = z.discriminatedUnion('kind', [
  z.strictObject({
    kind: z.literal('frames'),
    space: f.spaceId,
    frames: z.array(f.jsonObject).max(framesPerPacketMax),
    attachments,
    texts: texts.optional(),
  }),
  z.strictObject({
    kind: z.literal('page'),
    space: f.spaceId,
    author: f.did,
    epoch,
    run: f.base64url,
    hasMore: z.boolean(),
    attachments,
    texts: texts.optional(),
  }),
  z.strictObject({ kind: z.literal('summary'), space: f.spaceId, summary: f.jsonObject }),
  z.strictObject({ kind: z.literal('ranges'), space: f.spaceId, ranges: z.array(f.jsonObject) }),
  z.strictObject({ kind: z.literal('proof'), space: f.spaceId, proof: f.jsonObject, attachments }),
  z.strictObject({ kind: z.literal('checkpoint'), space: f.spaceId, checkpoint: f.jsonObject, attachments }),
  z.strictObject({ kind: z.literal('want-texts'), space: f.spaceId, seals: names }),
  z.strictObject({ kind: z.literal('texts'), space: f.spaceId, texts }),
  /** A copy sends an empty list to subscribe, and its node lists the erased claims. */
  z.strictObject({ kind: z.literal('erased'), space: f.spaceId, entities: names }),
]);

export type MemoryBody = z.infer<typeof bodySchema>;

export function readMemoryBody(body: JsonObject): Checked<MemoryBody> {
  // Fast path: most bodies are summaries, whose content is validated separately.
  if (isSummary(body)) return accept(body as MemoryBody);
  return matchReceived(bodySchema as z.ZodType<MemoryBody>, body);
}

/** A fast equivalent of the summary schema. If it returns false, the schema runs and produces the error message. */
function isSummary(body: JsonObject): boolean {
  const { kind, space, summary } = body;
  const isSpaceId = typeof space === 'string' && (space === 'commons' || messageIdPattern.test(space));
  const hasSummary = typeof summary === 'object' && summary !== null && !Array.isArray(summary);
  return kind === 'summary' && isSpaceId && hasSummary && Object.keys(body).length === 3;
}
