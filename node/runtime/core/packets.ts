/** The JSON packets that nodes exchange over the direct protocol and the gossipsub topics. */
import * as z from 'zod';
import { readUtf8, utf8 } from '../../../protocol/bytes.ts';
import { batchSeparator } from '../../../protocol/connections/batch-frame.ts';
import { matchReceived } from '../../../protocol/decode.ts';
import { accept, type Checked, refuse } from '../../../protocol/errors.ts';
import { checkJson, type Json, type JsonObject } from '../../../protocol/json.ts';
import { limits } from '../../../protocol/limits.ts';
import * as f from '../../../protocol/message-fields.ts';
import {
  type Attachment,
  attachmentSchema,
  membersSchema,
  receiptsSchema,
} from '../../../protocol/records.ts';
import { limitFactors, spaceLimits } from '../../../protocol/space/space-limits.ts';

const envelope = f.jsonObject;
/** Maximum number of attachment records in one packet. */
const attachmentsMax = 64;
const attachments = z.array(attachmentSchema).max(attachmentsMax);

/** Messages for agents on the receiving node, with the attachment records needed to verify their signatures. */
const mail = z.strictObject({
  packet: z.literal('mail'),
  items: z
    .array(z.strictObject({ to: z.array(f.did).min(1).max(limits.receiversMax), envelope }))
    .min(1)
    .max(limits.batchEnvelopesMax),
  attachments,
});

/** A gossipsub publication of envelopes from the publishing node's own agents. */
const batch = z.strictObject({
  packet: z.literal('batch'),
  node: f.did,
  envelopes: z.array(envelope).max(limits.batchEnvelopesMax),
  /** The topic position of each envelope, or null. An invalid one is skipped, so that it cannot spoil the batch. */
  positions: z.unknown().optional(),
  attachments,
});

const receipts = z.strictObject({ packet: z.literal('receipts'), record: receiptsSchema });

/** Attachment records (agent locations): the sender's own agents, or all known agents on request. */
const attached = z.strictObject({
  packet: z.literal('attachments'),
  attachments,
  more: z.boolean().optional(),
});

const spaceDigest = z.strictObject({
  space: f.spaceId,
  version: f.count,
  count: f.count,
  xor: z.tuple([z.int().min(0).max(0xffffff), z.int().min(0).max(0xffffff)]),
});

const space = z.strictObject({
  packet: z.literal('space'),
  attachments,
  body: z.discriminatedUnion('kind', [
    z.strictObject({ kind: z.literal('digest'), digests: z.array(spaceDigest).max(64) }),
    z.strictObject({
      kind: z.literal('pull'),
      space: f.spaceId,
      version: f.count,
      have: z.array(z.string().max(64)).max(spaceLimits.entriesMax * limitFactors.replicated),
    }),
    z.strictObject({ kind: z.literal('members'), records: z.array(membersSchema).max(16) }),
    z.strictObject({ kind: z.literal('entries'), envelopes: z.array(envelope).max(4_096) }),
  ]),
});

/** A message between two instances of a state machine. That state machine validates the body with its own schema. */
const machine = z.strictObject({ packet: z.literal('machine'), machine: f.name, body: f.jsonObject });

/** Several packets from one event-loop turn, combined into one publication. */
const bundle = z.strictObject({
  packet: z.literal('bundle'),
  parts: z
    .array(z.discriminatedUnion('packet', [attached, machine]))
    .min(1)
    .max(limits.batchEnvelopesMax),
});

export const packetSchemas = { mail, batch, receipts, attachments: attached, space, machine, bundle };
export type PacketKind = keyof typeof packetSchemas;
export type PacketOf<Kind extends PacketKind> = z.infer<(typeof packetSchemas)[Kind]>;
export type Packet = { [Kind in PacketKind]: PacketOf<Kind> }[PacketKind];

/** The frames of calls travel as text, each after a separator. */
export const isCallPacket = (bytes: Uint8Array) => bytes[0] === batchSeparator.charCodeAt(0);

/** Encodes a packet as JSON. Fields that are `undefined` are omitted. */
export function encodePacket(packet: Packet): Uint8Array {
  return utf8(JSON.stringify(packet));
}

/** Encodes a `mail` packet from already serialized messages, without parsing them again. */
export function encodeMail(
  items: readonly { readonly to: readonly string[]; readonly text: string }[],
  attachmentTexts: readonly string[],
): Uint8Array {
  const parts = items.map((item) => `{"to":${JSON.stringify(item.to)},"envelope":${item.text}}`);
  return utf8(`{"packet":"mail","items":[${parts.join(',')}],"attachments":[${attachmentTexts.join(',')}]}`);
}

export function encodeBatch(
  node: string,
  texts: readonly string[],
  attachmentTexts: readonly string[],
  positions: readonly (object | undefined)[] = [],
): Uint8Array {
  const numbered = positions.some(Boolean) ? `"positions":${JSON.stringify(positions)},` : '';
  return utf8(
    `{"packet":"batch","node":"${node}",${numbered}"envelopes":[${texts.join(',')}],"attachments":[${attachmentTexts.join(',')}]}`,
  );
}

/** Combines serialized packets into a `bundle`. A single packet is sent unwrapped. */
export function encodeBundle(texts: readonly string[]): Uint8Array {
  return utf8(texts.length === 1 ? texts[0]! : `{"packet":"bundle","parts":[${texts.join(',')}]}`);
}

/** Encodes a packet of space entries, each signed by its author. */
export function encodeEntries(texts: readonly string[], attachmentTexts: readonly string[]): Uint8Array {
  return utf8(
    `{"packet":"space","attachments":[${attachmentTexts.join(',')}],"body":{"kind":"entries","envelopes":[${texts.join(',')}]}}`,
  );
}

/** Encodes an `attachments` packet from already serialized records. */
export function encodeAttachments(texts: readonly string[]): Uint8Array {
  return utf8(`{"packet":"attachments","attachments":[${texts.join(',')}]}`);
}

/** Returns the already validated attachment record that equals this value, if there is one. */
export type RecallAttachment = (value: unknown) => Attachment | undefined;

/** Decodes a packet from another node. Returns an error value for invalid input and never throws. */
export function readPacket(bytes: Uint8Array, recall?: RecallAttachment): Checked<Packet> {
  const text = readUtf8(bytes);
  if (text === undefined) return refuse('AMP-1001', 'The packet is not valid UTF-8.');
  let object: unknown;
  try {
    object = JSON.parse(text);
  } catch {
    return refuse('AMP-1001', 'The packet is not valid JSON.');
  }
  if (typeof object !== 'object' || object === null || Array.isArray(object)) {
    return refuse('AMP-1001', 'The packet is not an object.');
  }
  // Fast path: most packets are `machine` packets, whose body the receiving state machine validates.
  if (isMachinePacket(object as JsonObject)) return checkInside(object as Packet);
  const known = withKnownParts(object as JsonObject);
  const kind = known.packet as PacketKind;
  const packet = matchAround(known, kind, recall) ?? matchForm(known, kind);
  return packet.ok ? checkInside(packet.value) : packet;
}

/** Forward compatibility: treats an unknown packet kind as a packet for an unknown state machine. */
function withKnownKind(packet: JsonObject): JsonObject {
  const kind = packet.packet;
  if (typeof kind !== 'string' || Object.hasOwn(packetSchemas, kind)) return packet;
  return { packet: 'machine', machine: `packet:${kind.slice(0, 32)}`, body: packet };
}

function withKnownParts(packet: JsonObject): JsonObject {
  const { parts } = packet;
  if (packet.packet !== 'bundle' || !Array.isArray(parts)) return withKnownKind(packet);
  const isObject = (part: Json): part is JsonObject => typeof part === 'object' && part !== null;
  return { ...packet, parts: parts.map((part: Json) => (isObject(part) ? withKnownKind(part) : part)) };
}

function matchForm(object: object, kind: PacketKind): Checked<Packet> {
  if (!Object.hasOwn(packetSchemas, kind)) return refuse('AMP-1005', 'The packet names no kind.', 'packet');
  return matchReceived(packetSchemas[kind] as z.ZodType<Packet>, object);
}

/**
 * Validates a packet but skips its cached attachment records. Returns `undefined` if none is cached or validation
 * fails.
 */
function matchAround(
  object: JsonObject,
  kind: PacketKind,
  recall: RecallAttachment | undefined,
): Checked<Packet> | undefined {
  const listed = object.attachments;
  if (recall === undefined || !Array.isArray(listed) || listed.length > attachmentsMax) return undefined;
  const known = listed.map(recall);
  const strangers = listed.filter((_, at) => known[at] === undefined);
  if (strangers.length === listed.length) return undefined;
  const rest = matchForm({ ...object, attachments: strangers }, kind);
  if (!rest.ok || !('attachments' in rest.value)) return undefined;
  const fresh = rest.value.attachments[Symbol.iterator]();
  return accept({ ...rest.value, attachments: known.map((attachment) => attachment ?? fresh.next().value!) });
}

/** A fast equivalent of the `machine` schema. If it returns false, the schema runs and produces the error message. */
function isMachinePacket(object: JsonObject): boolean {
  const { packet, machine: name, body } = object;
  const hasValidName = typeof name === 'string' && name.length > 0 && name.length <= limits.nameLengthMax;
  const hasObjectBody = typeof body === 'object' && body !== null && !Array.isArray(body);
  return packet === 'machine' && hasValidName && hasObjectBody && Object.keys(object).length === 3;
}

/** Applies the JSON limits to each envelope or body separately, so that one packet can hold many envelopes. */
function checkInside(packet: Packet): Checked<Packet> {
  for (const part of envelopesOf(packet)) {
    const checked = checkJson(part as JsonObject);
    if (!checked.ok) return checked;
  }
  return accept(packet);
}

function envelopesOf(packet: Packet): readonly unknown[] {
  if (packet.packet === 'mail') return packet.items.map((item) => item.envelope);
  if (packet.packet === 'batch') return packet.envelopes;
  if (packet.packet === 'space' && packet.body.kind === 'entries') return packet.body.envelopes;
  if (packet.packet === 'bundle') return packet.parts.flatMap(envelopesOf);
  return packet.packet === 'machine' ? [packet.body] : [];
}
