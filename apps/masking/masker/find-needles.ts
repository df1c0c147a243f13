/**
 * Finds many texts in a buffer at once, ignoring ASCII case. It samples one q-gram for each needle length, so long
 * identifiers let it skip most bytes. `Buffer.indexOf` would need one pass for each needle and each spelling.
 */

const gramBytesMax = 4;
/** Shorter needles get a pass of their own, so that they do not slow down the long ones. */
const longBytesMin = 12;
const caseBits = 0x20202020;
const tableBits = 16;

const slotOf = (gram: number) => Math.imul(gram, 0x9e3779b1) >>> (32 - tableBits);

/** Returns a function that lists, in order, the positions at which a needle may start. */
export function createNeedleFinder(needles: readonly string[]): (bytes: Buffer) => number[] {
  const spellings = needles.flatMap(listSpellings);
  const passes = [...Map.groupBy(spellings, ({ length }) => length >= longBytesMin).values()].map(createPass);
  return (bytes) => passes.flatMap((pass) => pass(bytes)).sort((a, b) => a - b);
}

function listSpellings(needle: string): Buffer[] {
  if (/^[ -~]*$/.test(needle)) return [Buffer.from(needle)];
  const capitalised = needle.slice(0, 1).toUpperCase() + needle.slice(1);
  const cases = [...new Set([needle, capitalised, needle.toLowerCase(), needle.toUpperCase()])];
  const legacy = /^[ -\xff]*$/.test(needle) ? [Buffer.from(needle, 'latin1')] : [];
  return [...cases.map((example) => Buffer.from(example)), ...legacy];
}

function createPass(needles: readonly Buffer[]): (bytes: Buffer) => number[] {
  const shortest = Math.min(...needles.map(({ length }) => length));
  const gramBytes = Math.min(gramBytesMax, shortest);
  const step = shortest - gramBytes + 1;
  const mask = -1 >>> (8 * (gramBytesMax - gramBytes));
  const isUsed = new Uint8Array(2 ** tableBits);
  const candidates = new Map<number, { needle: Buffer; offset: number }[]>();
  for (const needle of needles) {
    for (let offset = 0; offset < step; offset += 1) {
      const slot = slotOf((needle.readUIntLE(offset, gramBytes) | caseBits) & mask);
      isUsed[slot] = 1;
      candidates.set(slot, [...(candidates.get(slot) ?? []), { needle, offset }]);
    }
  }

  return (bytes) => {
    const found: number[] = [];
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    const { length } = bytes;
    for (let at = 0; at + gramBytes <= length; at += step) {
      const gram = at + gramBytesMax <= length ? view.getInt32(at, true) : bytes.readUIntLE(at, gramBytes);
      const slot = slotOf((gram | caseBits) & mask);
      if (isUsed[slot] === 0) continue;
      for (const { needle, offset } of candidates.get(slot)!) {
        if (startsWith(bytes, at - offset, needle)) found.push(at - offset);
      }
    }
    return found;
  };
}

/** Ignores ASCII case. */
export function startsWith(bytes: Buffer, start: number, needle: Buffer): boolean {
  if (start < 0 || start + needle.length > bytes.length) return false;
  for (let at = 0; at < needle.length; at += 1) {
    if ((bytes[start + at]! | 0x20) !== (needle[at]! | 0x20)) return false;
  }
  return true;
}
