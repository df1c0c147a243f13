/** The decoders that need no detector, so that the client stays small. */

/** Decodes valid UTF-8 exactly. Returns `undefined` for any other bytes. */
export function decodeUtf8(bytes: Uint8Array): string | undefined {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    return undefined;
  }
}

/** Decodes a file of ASCII, such as a token. In UTF-16, such a text only has a mark and zeros in addition. */
export function decodeSavedAscii(bytes: Uint8Array): string {
  return new TextDecoder().decode(bytes.filter((byte) => byte > 0 && byte < 0xfe));
}
