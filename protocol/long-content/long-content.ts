/**
 * Long content: what does not fit a message travels as a blob, and is whole again at the reader. In its place the
 * message says how it begins, so that whoever cannot fetch the rest still has something to read. The blob is
 * encrypted with a key that only the message names: who may read the message may read the blob, and nobody else,
 * whoever keeps it or was asked for it.
 */
import * as z from 'zod';
import { fromBase64Url, readUtf8, toBase64Url, toHex, utf8 } from '../bytes.ts';
import { AmpError, type Checked, refuse } from '../errors.ts';
import { checkJson, type Json, type JsonObject, longJsonSizes, readJsonObject } from '../json.ts';
import { limits } from '../limits.ts';
import * as f from '../message-fields.ts';

/** Where the message names its blob: under `ext`, which nodes of every release take. */
export const longKey = 'amp/long';
/** Named in `join` by an agent that puts long content in its place itself; for others their node does. */
export const longFeature = 'long-content';

const referenceSchema = z.object({
  /** Of the encrypted blob. */
  sha256: f.sha256,
  /** 32 bytes for AES-256-GCM. */
  key: f.base64url.length(43),
  bytes: z.int().min(0).max(limits.longBytesMax),
});
export type LongReference = Readonly<z.infer<typeof referenceSchema>>;

/** Keeps and finds blobs: a node's own store, or an agent's way to it. */
export interface BlobPort {
  /** The answer is the SHA-256 of the bytes, hexadecimal. */
  keep(bytes: Uint8Array): Promise<string>;
  /** `from` is the agent that mentioned the blob. */
  fetch(sha256: string, from: string): Promise<Uint8Array>;
}

/** What may be long, wherever a message says it; each is a text or structured data. */
const longFields = new Set(['content', 'query', 'goal', 'offer']);
/** What these hold is read by nodes, or is no talk. */
const closedFields = new Set(['context', 'ext', 'attachments', 'members', 'policy', 'record', 'certificate']);
/** A part shorter than this stays in the message. */
const partLengthMin = 1_000;
/** How much of a long text the message itself says; of structured data, so many short fields. */
const beginningLength = 2_000;
const beginningFields = { countMax: 10, lengthMax: 200 } as const;

type Parts = Readonly<Record<string, Json>>;

export function longReferenceOf(message: { readonly ext?: unknown }): LongReference | undefined {
  const { ext } = message;
  if (typeof ext !== 'object' || ext === null || !Object.hasOwn(ext, longKey)) return undefined;
  return referenceSchema.safeParse((ext as JsonObject)[longKey]).data;
}

/** Whether a message as JSON goes as it is. */
export function fitsMessage(text: string): boolean {
  if (text.length * 3 <= limits.inlineBytesMax) return true;
  return text.length <= limits.inlineBytesMax && utf8(text).length <= limits.inlineBytesMax;
}

/** The message with the beginnings of what may be long in it: enough to check the rest by. */
export function beginningsOf(message: JsonObject): JsonObject {
  return mapParts(message, (part) => beginningOf(part, ''));
}

/**
 * The message as it can travel: the long parts of what it says put into a blob. One that fits is answered as it is. What
 * is too long even so is for the node to refuse.
 * @throws AmpError AMP-1002, AMP-1003, AMP-1004 for content that no reader takes; what `keep` throws.
 */
export async function packLong(
  message: JsonObject,
  text: string,
  {
    keep,
    bytesMax = limits.longBytesMax,
  }: Pick<BlobPort, 'keep'> & { readonly bytesMax?: number | undefined },
): Promise<JsonObject> {
  if (fitsMessage(text)) return message;
  const parts: Record<string, Json> = {};
  mapParts(message, (part, path) => {
    if (JSON.stringify(part).length >= partLengthMin) parts[path] = part;
    return part;
  });
  const [path] = Object.keys(parts);
  if (path === undefined) return message;
  const checked = checkJson(parts, longJsonSizes);
  if (!checked.ok) throw new AmpError(checked.refusal.code, checked.refusal.message, { path });
  const bytes = utf8(JSON.stringify(parts));
  if (bytes.length > bytesMax) {
    const what = `A message carries at most ${bytesMax} bytes of content, not ${bytes.length}.`;
    throw new AmpError('AMP-1002', what, { path, bytesMax });
  }
  // The key follows from the content: the same message packed again is the same message.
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
  /** `signed`: what stood in the places of long parts. */
  readonly delivery?: { readonly signed?: Parts };
}

/**
 * The message as it was said. One without long content is answered as it is. Whoever checks the signature gets the
 * signed form from {@link asSigned}.
 * @throws AmpError AMP-1330 when the blob does not hold what the message says; what `fetch` throws.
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

/** Each key encrypts one content only, so that the counter may always start at zero. */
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

/** The object with each part that may be long changed; `path` says where it stands, its keys with `/` between them. */
function mapParts(object: JsonObject, change: (part: Json, path: string) => Json, above = ''): JsonObject {
  const entries = Object.entries(object).map(([key, value]): [string, Json] => {
    const path = `${above}${key}`;
    if (closedFields.has(key) || typeof value === 'number') return [key, value];
    if (longFields.has(key) && isContent(value)) return [key, change(value, path)];
    if (Array.isArray(value))
      return [key, value.map((one, at) => (isObject(one) ? mapParts(one, change, `${path}/${at}/`) : one))];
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

/** `mark` tells two contents with one beginning apart. */
function beginningOf(part: Json, mark: string): Json {
  if (typeof part === 'string')
    return `${part.slice(0, beginningLength).toWellFormed()}… [${part.length} characters in all, ${mark}]`;
  const { countMax, lengthMax } = beginningFields;
  const short = Object.entries(part as JsonObject).filter(
    ([, one]) => JSON.stringify(one).length <= lengthMax,
  );
  return { ...Object.fromEntries(short.slice(0, countMax)), shortened: mark };
}
