/** The parts of a reply that its form marks: an answer in a tag, a box or a JSON field; JSON; and code. */
import { isSameNumber, readBareNumber } from './numbers.ts';

/** Deeper JSON is compared as text. */
const depthMax = 200;
/** Captures the value of the JSON field `answer` or `final_answer`, as in `{"answer": "B"}`. */
const jsonField = /"(?:final_?)?answer"\s*:\s*("(?:[^"\\]|\\[\s\S]){0,2000}"|[-\w.]+)(?=\s*[,}])/gi;

/** The content of the last `<answer>` tag, `\boxed{}` or JSON field `answer`. */
export function findMarkedAnswer(reply: string): string | undefined {
  const opened = reply.lastIndexOf('<answer>');
  const closed = reply.lastIndexOf('</answer>');
  if (opened >= 0 && closed > opened) {
    const inner = reply.slice(opened + '<answer>'.length, closed).trim();
    return findBoxed(inner) ?? inner;
  }
  const data = findData(reply);
  if (data === undefined) {
    // Models often break their JSON, with a line break inside a string.
    const field = [...reply.matchAll(jsonField)].at(-1)?.[1];
    return field === undefined ? findBoxed(reply) : String(parseJson(field) ?? field);
  }
  const value = Object.entries(data).find(([name]) => /^(?:final_?)?answer$/i.test(name))?.[1];
  return value === undefined || typeof value === 'string' ? value : JSON.stringify(value);
}

function findBoxed(reply: string): string | undefined {
  const opened = reply.lastIndexOf('\\boxed{');
  if (opened < 0) return undefined;
  const start = opened + '\\boxed{'.length;
  for (let at = start, depth = 1; at < reply.length; at++) {
    depth += Number(reply[at] === '{') - Number(reply[at] === '}');
    if (depth === 0) {
      return reply
        .slice(start, at)
        .replaceAll(/\\text(?:bf)?\{([^{}]*)\}/g, '$1')
        .trim();
    }
  }
  return undefined;
}

/** The JSON object or list that is the whole reply, its last lines, or its last code block. */
export function findData(reply: string): object | undefined {
  const text = reply.trim();
  const starts = [0, text.search(/^[[{]/m)];
  for (const candidate of [...starts.map((at) => text.slice(Math.max(0, at))), listCodeBlocks(text).at(-1)]) {
    const data = /^\s*[[{]/.test(candidate ?? '') ? parseJson(candidate!) : undefined;
    if (typeof data === 'object' && data !== null) return data;
  }
  return undefined;
}

/** The reply's JSON, if it is one `{ name, arguments }` or a list of them. */
export function findToolCalls(reply: string): object | undefined {
  const data = findData(reply);
  const calls = [data].flat();
  const isCall = (value: unknown) => Object.keys(Object(value)).sort().join() === 'arguments,name';
  return calls.length > 0 && calls.every(isCall) ? data : undefined;
}

/** The contents of the fenced blocks. */
export function listCodeBlocks(reply: string): readonly string[] {
  return reply.split(/^[ \t]*```.*$/m).filter((_, at) => at % 2 === 1);
}

/**
 * Compares JSON field by field, in any order of the keys. Sentences beside other fields, such as a reason, are skipped,
 * because no two models word them alike. With `isPart`, `b` may have further fields.
 */
export function isSameData(a: unknown, b: unknown, isPart = false): boolean {
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return isSameValue(a, b);
  if (Array.isArray(a) !== Array.isArray(b)) return false;
  const left = new Map(Object.entries(a));
  const right = new Map(Object.entries(b));
  const mayDifferInSize = isPart && !Array.isArray(a) && left.size > 0;
  if (left.size !== right.size && !mayDifferInSize) return false;
  const skipsSentences = !isPart && [...left.values()].some((value) => !isSentence(value));
  return [...left].every(([name, value]) => {
    const areSkippedSentences = () => skipsSentences && isSentence(value) && isSentence(right.get(name));
    return right.has(name) && (areSkippedSentences() || isSameData(value, right.get(name), isPart));
  });
}

/** The values in JSON that are no sentences, or else all of them. */
export function listValues(data: object): readonly string[] {
  const values: unknown[] = [data];
  for (const value of values) {
    if (typeof value === 'object' && value !== null) {
      for (const inner of Object.values(value)) values.push(inner);
    }
  }
  const plain = values.filter((value) => typeof value !== 'object' || value === null);
  return (plain.every(isSentence) ? plain : plain.filter((value) => !isSentence(value))).map(String);
}

/** Compares two short values. Quotation marks around them are optional, but make the case of letters count. */
export function isSameValue(a: unknown, b: unknown): boolean {
  if (typeof a === 'object' || typeof b === 'object') return a === b;
  const left = readLiteral(String(a));
  const right = readLiteral(String(b));
  const x = readBareNumber(left.text);
  const y = readBareNumber(right.text);
  // Spaces at the ends may be part of a literal.
  if (left.isQuoted || right.isQuoted) return left.text === right.text || left.text === b || a === right.text;
  return x && y ? isSameNumber(x, y) : left.text.toLowerCase() === right.text.toLowerCase();
}

function readLiteral(given: string): { readonly text: string; readonly isQuoted: boolean } {
  const text = given.trim() || given;
  if (/^(['"`]).*\1$/s.test(text)) return { text: text.slice(1, -1), isQuoted: true };
  if (!/^[[({]/.test(text)) return { text, isQuoted: false };
  const tight = text.replaceAll(/"([^"]*)"|'([^']*)'|\s+/g, (_, a, b) =>
    (a ?? b) === undefined ? '' : `'${a ?? b}'`,
  );
  return { text: tight, isQuoted: tight.includes("'") };
}

const isSentence = (value: unknown) =>
  typeof value === 'string' &&
  /[.!?。]$/.test(value.trim()) &&
  (value.length > 60 || value.split(' ').length > 3);

function parseJson(text: string): unknown {
  let depth = 0;
  for (const [bracket] of text
    .replaceAll(/\\./gs, '')
    .replaceAll(/"[^"]*"/g, '')
    .matchAll(/[[\]{}]/g)) {
    depth += '[{'.includes(bracket) ? 1 : -1;
    if (depth > depthMax) return undefined;
  }
  // A long id must keep its digits.
  const keepDigits = (_name: string, value: unknown, { source = '' } = {}) =>
    typeof value === 'number' && source.length > 15 ? source : value;
  try {
    return JSON.parse(text, /\d{16}/.test(text) ? keepDigits : undefined);
  } catch {
    return undefined;
  }
}
