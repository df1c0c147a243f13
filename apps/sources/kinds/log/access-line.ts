/**
 * Reads a line in the Common Log Format, which nginx, Apache and most other web servers write. A prefix may precede it.
 * It works on bytes and allocates nothing, because a query calls it for millions of lines.
 */

/** The client, user name, method, path, query, status and bytes. */
export const accessFieldCount = 7;

const space = 0x20;
const quote = 0x22;
const hyphen = 0x2d;
const questionMark = 0x3f;
const openBracket = 0x5b;
const backslash = 0x5c;
const closeBracket = 0x5d;
const bytesDigitsMax = 18;

export function isAccessLine(line: string): boolean {
  if (!line.includes('] "')) return false;
  const bytes = Buffer.from(line);
  return findAccessFields(bytes, 0, bytes.length, new Int32Array(2 * accessFieldCount));
}

/** Writes the start and the end of each field into `ranges`. A field that the line lacks has an empty range. */
export function findAccessFields(bytes: Uint8Array, start: number, end: number, ranges: Int32Array): boolean {
  let timeStart = -1;
  let at = start;
  for (; at < end; at += 1) {
    if (bytes[at] === openBracket) timeStart = at;
    else if (bytes[at] === closeBracket && bytes[at + 1] === space && bytes[at + 2] === quote) break;
  }

  const requestStart = at + 3;
  let requestEnd = requestStart;
  while (requestEnd < end && bytes[requestEnd] !== quote)
    requestEnd += bytes[requestEnd] === backslash ? 2 : 1;
  const statusEnd = skipRange(bytes, requestEnd + 2, end, 0x30, 0x39);
  if (timeStart < 0 || statusEnd !== requestEnd + 5 || bytes[statusEnd] !== space) return false;

  // Django's server writes neither a client nor a user.
  const userStart = findWordStart(bytes, start, timeStart - 1);
  const clientEnd = findWordStart(bytes, start, userStart - 1) - 1;
  const hasUser = clientEnd > start && !(bytes[userStart] === hyphen && userStart + 2 === timeStart);
  ranges[0] = findWordStart(bytes, start, clientEnd);
  ranges[1] = clientEnd;
  ranges[2] = userStart;
  ranges[3] = hasUser ? timeStart - 1 : userStart;

  // A request that is not HTTP has only a status.
  const methodEnd = skipRange(bytes, requestStart, requestEnd, 0x41, 0x5a);
  const isHttp = methodEnd > requestStart && bytes[methodEnd] === space;
  const targetEnd = isHttp ? findByte(bytes, methodEnd + 1, requestEnd, space) : methodEnd;
  ranges[4] = requestStart;
  ranges[5] = isHttp ? methodEnd : requestStart;
  ranges[6] = methodEnd + 1;
  ranges[7] = findByte(bytes, methodEnd + 1, targetEnd, questionMark);
  ranges[8] = ranges[7] + 1;
  ranges[9] = targetEnd;

  ranges[10] = requestEnd + 2;
  ranges[11] = statusEnd;
  ranges[12] = statusEnd + 1;
  ranges[13] = skipRange(bytes, statusEnd + 1, Math.min(end, statusEnd + 1 + bytesDigitsMax), 0x30, 0x39);
  return true;
}

function skipRange(bytes: Uint8Array, start: number, end: number, low: number, high: number): number {
  let at = start;
  while (at < end && bytes[at]! >= low && bytes[at]! <= high) at += 1;
  return at;
}

function findByte(bytes: Uint8Array, start: number, end: number, wanted: number): number {
  let at = start;
  while (at < end && bytes[at] !== wanted) at += 1;
  return at;
}

function findWordStart(bytes: Uint8Array, min: number, wordEnd: number): number {
  let at = wordEnd;
  while (at > min && bytes[at - 1] !== space) at -= 1;
  return at;
}
