/**
 * Moves oversized message content into a blob and restores it at the receiver. The message keeps the start of the
 * content, so a receiver that cannot fetch the blob still has something to read. The blob is encrypted with a key that
 * only the message contains, so nodes that store or serve the blob cannot read it without the message.
 */
import * as z from 'zod';
import { fromBase64Url, readUtf8, toBase64Url, toHex, utf8 } from '../bytes.ts';
import { AmpError, type Checked, refuse } from '../errors.ts';
import { checkJson, type Json, type JsonObject, longJsonSizes, readJsonObject } from '../json.ts';
import { limits } from '../limits.ts';
import * as f from '../message-fields.ts';

/** The key of the blob reference in a message's `ext` field, which nodes of every release accept. */
export const longKey = 'amp/long';
/** The `join` feature of agents that restore long content themselves. For other agents, their node does it. */
export const longFeature = 'long-content';

const referenceSchema = z.object({
  /** The hash of the encrypted blob. */
  sha256: f.sha256,
  /** 32 bytes for AES-256-GCM. */
  key: f.base64url.length(43),
  bytes: z.int().min(0).max(limits.longBytesMax),
});
export type LongReference = Readonly<z.infer<typeof referenceSchema>>;

/** Stores and fetches blobs, either directly in a node's store or through an agent's connection. */
export interface BlobPort {
  /** Stores the bytes and returns their SHA-256 in hex. */
  keep(bytes: Uint8Array): Promise<string>;
  /** `from` is the agent that mentioned the blob. */
  fetch(sha256: string, from: string): Promise<Uint8Array>;
}

/** The fields, at any depth, whose text or structured data may move into a blob. */
const longFields = new Set(['content', 'query', 'goal', 'offer']);
/** Fields that always stay in the message, because nodes read them or they are not content. */
const closedFields = new Set(['context', 'ext', 'attachments', 'members', 'policy', 'record', 'certificate']);
/** A part shorter than this stays in the message. */
const partLengthMin = 1_000;
/** How much of a long text stays in the message. Of structured data, `beginningFields` short fields stay. */
const beginningLength = 2_000;
const beginningFields = { countMax: 10, lengthMax: 200 } as const;

type Parts = Readonly<Record<string, Json>>;

export function longReferenceOf(message: { readonly ext?: unknown }): LongReference | undefined {
  const { ext } = message;
  if (typeof ext !== 'object' || ext === null || !Object.hasOwn(ext, longKey)) return undefined;
  return referenceSchema.safeParse((ext as JsonObject)[longKey]).data;
}

/** Whether a serialized message is small enough to send without a blob. */
export function fitsMessage(text: string, bytesMax: number = limits.inlineBytesMax): boolean {
  if (text.length * 3 <= bytesMax) return true;
  return text.length <= bytesMax && utf8(text).length <= bytesMax;
}

/** Returns the message with its long fields truncated, which is enough to validate the rest. */
export function beginningsOf(message: JsonObject): JsonObject {
  return mapParts(message, (part) => beginningOf(part, ''));
}

/**
 * Moves a message's long fields into a blob. A message that fits is returned unchanged. If the result is still too
 * large, the node rejects it.
 * @throws AmpError AMP-1002, AMP-1003 or AMP-1004 for content that exceeds the JSON limits, and any error from `keep`.
 */
export async function packLong(
  message: JsonObject,
  text: string,
  {
    keep,
    bytesMax = limits.longBytesMax,
    inlineBytesMax,
  }: Pick<BlobPort, 'keep'> & { readonly bytesMax?: number | undefined; readonly inlineBytesMax?: number },
): Promise<JsonObject> {
  if (fitsMessage(text, inlineBytesMax)) return message;
  const parts: Record<string, Json> = {};
  mapParts(message, (part, path) => {
    if (JSON.stringify(part).length >= partLengthMin) parts[path] = part;
    return part;
  });
  const [path] = Object.keys(parts);
  if (path === undefined) return message;
  const checked = checkJson(parts, longJsonSizes);
  if (!checked.ok) {
    throw new AmpError(checked.refusal.code, `\`${path}\`: ${checked.refusal.message}`, { path });
  }
  const bytes = utf8(JSON.stringify(parts));
  if (bytes.length > bytesMax) {
    const what = `A message carries at most ${bytesMax} bytes of content, not ${bytes.length}.`;
    throw new AmpError('AMP-1002', what, { path, bytesMax });
  }
  // Convergent encryption: the key is derived from the content, so packing the same message again gives the same
  // result.
  const name = toHex(await digest(bytes));
  const secret = await digest(utf8(`amp/1/long\n${name}`));
  const sealed = await crypto.subtle.encrypt(cipher, await keyOf(secret, 'encrypt'), bytes as BufferSource);
  const sha256 = await keep(new Uint8Array(sealed));
  const reference = { sha256, key: toBase64Url(secret), bytes: bytes.length } satisfies LongReference;
  const short = mapParts(message, (part, at) =>
    Object.hasOwn(parts, at) ? beginningOf(part, name.slice(0, 8)) : part,
  );
  return { ...short, ext: { ...(message.ext as JsonObject | undefined), [longKey]: reference } };
}

export interface LongDelivery {
  readonly from: string;
  readonly ext?: unknown;
  /** `signed` holds the truncated values that the sender signed in place of the long fields. */
  readonly delivery?: { readonly signed?: Parts };
}

/**
 * Restores a message's long content. A message without any is returned unchanged. To verify the signature, get the
 * signed form from {@link asSigned}.
 * @throws AmpError AMP-1330 if the blob does not match the message, and any error from `fetch`.
 */
export async function unpackLong(
  message: JsonObject & LongDelivery,
  { fetch }: Pick<BlobPort, 'fetch'>,
): Promise<JsonObject & LongDelivery> {
  const reference = longReferenceOf(message);
  if (reference === undefined || message.delivery?.signed !== undefined) return message;
  const parts = await openBlob(reference, await fetch(reference.sha256, message.from));
  if (!parts.ok) throw new AmpError(parts.refusal.code, parts.refusal.message, { sha256: reference.sha256 });
  const signed: Record<string, Json> = {};
  const whole = mapParts(message, (short, path) => {
    const part = Object.hasOwn(parts.value, path) ? parts.value[path] : undefined;
    if (part === undefined || kindOf(part) !== kindOf(short)) return short;
    signed[path] = short;
    return part;
  });
  return { ...whole, from: message.from, delivery: { ...message.delivery, signed } };
}

/** A delivered message in the form that its author signed. */
export function asSigned(message: object): JsonObject {
  const { delivery, ...whole } = message as JsonObject & Partial<LongDelivery>;
  const signed = delivery?.signed;
  if (signed === undefined) return whole;
  return mapParts(whole, (part, path) => (Object.hasOwn(signed, path) ? signed[path]! : part));
}

const cipher = { name: 'AES-GCM', iv: new Uint8Array(12) };

async function digest(bytes: Uint8Array): Promise<Uint8Array> {
  return new Uint8Array(await crypto.subtle.digest('SHA-256', bytes as BufferSource));
}

/** Imports an AES-GCM key. Each key encrypts only one content, so a zero IV is safe. */
function keyOf(secret: Uint8Array, use: 'encrypt' | 'decrypt'): Promise<CryptoKey> {
  return crypto.subtle.importKey('raw', secret as BufferSource, 'AES-GCM', false, [use]);
}

async function openBlob({ key, bytes }: LongReference, sealed: Uint8Array): Promise<Checked<JsonObject>> {
  const secret = fromBase64Url(key);
  const opened =
    secret === undefined
      ? undefined
      : await crypto.subtle
          .decrypt(cipher, await keyOf(secret, 'decrypt'), sealed as BufferSource)
          .catch(() => undefined);
  const text = opened?.byteLength === bytes ? readUtf8(new Uint8Array(opened)) : undefined;
  if (text === undefined) return refuse('AMP-1330', 'The blob does not hold the content of the message.');
  return readJsonObject(text, limits.longBytesMax, longJsonSizes);
}

/** Applies `change` to each field that may be long. `path` is the field's keys joined with `/`. */
function mapParts(object: JsonObject, change: (part: Json, path: string) => Json, above = ''): JsonObject {
  const entries = Object.entries(object).map(([key, value]): [string, Json] => {
    const path = `${above}${key}`;
    if (closedFields.has(key) || typeof value === 'number') return [key, value];
    if (longFields.has(key) && isContent(value)) return [key, change(value, path)];
    if (Array.isArray(value)) {
      return [
        key,
        value.map((element, at) =>
          isObject(element) ? mapParts(element, change, `${path}/${at}/`) : element,
        ),
      ];
    }
    return [key, isObject(value) ? mapParts(value, change, `${path}/`) : value];
  });
  return Object.fromEntries(entries);
}

function isObject(value: Json | undefined): value is JsonObject {
  return kindOf(value) === 'object';
}

function isContent(value: Json | undefined): boolean {
  return kindOf(value) === 'string' || isObject(value);
}

function kindOf(value: Json | undefined): string {
  return Array.isArray(value) || value === null ? 'other' : typeof value;
}

/** Truncates a long value. `mark` distinguishes two contents that start alike. */
function beginningOf(part: Json, mark: string): Json {
  if (typeof part === 'string') {
    return `${part.slice(0, beginningLength).toWellFormed()}… [${part.length} characters in all, ${mark}]`;
  }
  const { countMax, lengthMax } = beginningFields;
  const short = Object.entries(part as JsonObject).filter(
    ([, field]) => JSON.stringify(field).length <= lengthMax,
  );
  return { ...Object.fromEntries(short.slice(0, countMax)), shortened: mark };
}
