/** The format of an erasable claim: its stub in the log, and the seal that binds the stub to its text. */
import { toBase64Url, utf8 } from '../../protocol/bytes.ts';
import { ByteReader, catchRefusal, Refused } from '../frames/byte-reader.ts';
import { ByteWriter } from '../frames/byte-writer.ts';
import type { EntryJson } from '../frames/entry-json.ts';
import { readValue, writeValue } from '../frames/entry-value.ts';
import type { Frame, HashBytes } from '../frames/frame.ts';
import { parseUpdate, updateBytesMax } from '../frames/update-parser.ts';
import type { EntityBody } from '../graph/graph-entry.ts';

/** The salt is erased with the text, so the hash cannot confirm a guess. */
export const saltBytes = 16;
/** Earlier releases show the stub as a claim with this text. */
const placeholder = '(needs ampmesh 0.7)';
/** A seal's name is `TAG.DIGEST.BYTES`, optionally followed by `.EXPIRES_AT`. */
const sealPattern = /^([\w-]{16})\.([\w-]{27})\.([1-9]\d{0,4})(?:\.([1-9]\d{0,15}))?$/;

export interface Seal {
  /** `<tag>.<digest>.<bytes>[.<expiresAt>]`, as the stub has it. */
  readonly name: string;
  /** A hash of the entity's id. All versions of a claim share it. */
  readonly tag: string;
  readonly digest: string;
  readonly bytes: number;
  readonly expiresAt: number | undefined;
}

export function readSeal(name: unknown): Seal | undefined {
  const parts = typeof name === 'string' ? sealPattern.exec(name) : null;
  if (parts === null || Number(parts[3]) > updateBytesMax) return undefined;

  const expiresAt = parts[4] === undefined ? undefined : Number(parts[4]);
  return { name: parts[0], tag: parts[1]!, digest: parts[2]!, bytes: Number(parts[3]), expiresAt };
}

/** The seal of an entry's value, if that is a stub or the quote of one. */
export function sealOf(value: unknown): Seal | undefined {
  const fields = value as { sealed?: unknown; body?: { sealed?: unknown } } | null | undefined;
  return readSeal(fields?.sealed ?? fields?.body?.sealed);
}

export const hasExpired = (value: unknown, nowMs: number) => (sealOf(value)?.expiresAt ?? Infinity) <= nowMs;

export function sealsIn({ update }: Pick<Frame, 'update'>): readonly Seal[] {
  const parsed = parseUpdate(update);
  return parsed instanceof Refused ? [] : parsed.structs.flatMap(({ value }) => sealOf(value) ?? []);
}

export const tagEntity = (entity: string, hash: HashBytes) => toBase64Url(hash(utf8(entity)).subarray(0, 12));
export const digestText = (text: Uint8Array, hash: HashBytes) => toBase64Url(hash(text).subarray(0, 20));

/** The fields that stay in the log. Permissions depend on the type and the thread. */
function openFieldsOf({ type, thread, at }: EntityBody) {
  return { type, ...(thread !== undefined && { thread }), ...(at !== undefined && { at }) };
}

export function stubOf(body: EntityBody, sealed: string): EntityBody & { readonly sealed: string } {
  return { ...openFieldsOf(body), text: placeholder, sealed };
}

/** Encodes the salt and all fields that the stub lacks. `body` must be normalized. */
export function encodeText(body: EntityBody, salt: Uint8Array): Uint8Array {
  const { type, thread, at, ...hidden } = body;
  const writer = new ByteWriter();
  writer.raw(salt);
  writeValue(writer, hidden as EntryJson);
  return writer.take();
}

/** Joins a stub and its text. The result is not validated as a claim yet. */
export function decodeText(stub: EntityBody, text: Uint8Array): EntityBody | undefined {
  const fields = catchRefusal(() => readValue(new ByteReader(text.subarray(saltBytes))));
  if (fields instanceof Refused || typeof fields !== 'object' || fields === null) return undefined;

  const { type, thread, at, ...hidden } = fields as EntityBody;
  return { ...openFieldsOf(stub), ...hidden };
}
