/** The MCP SDK parses results with `JSON.parse`, which changes the last digits of a 64-bit id. */
import { isDeepStrictEqual } from 'node:util';
import type { CallToolResult } from '@modelcontextprotocol/client';

/** A larger number is a measurement, not an id. */
const idMax = 2 ** 64;

const mayBeRounded = (value: unknown) =>
  Number.isInteger(value) && !Number.isSafeInteger(value) && Math.abs(value as number) <= idMax;

/**
 * Turns such integers in `structuredContent` into strings. Their digits come from the text, where a server should repeat
 * that JSON. Without it, the string says that the number is approximate.
 */
export function restoreIntegers(result: CallToolResult): CallToolResult {
  const { structuredContent: data, content } = result;
  let isAffected = false;
  const marked = JSON.stringify(data, (_, value) => {
    isAffected ||= mayBeRounded(value);
    return mayBeRounded(value) ? `about ${value.toExponential(14)}` : value;
  });
  if (!isAffected) return result;
  const texts = content.flatMap((part) => (part.type === 'text' ? part.text : []));
  // The Python SDK wraps other values than objects in `result`, and sends one text for each item of a list.
  const exact = [...texts, `[${texts.join()}]`]
    .flatMap((json) => [json, `{"result":${json}}`])
    .find((json) => isDeepStrictEqual(parseOrNothing(json), data));
  const keepDigits = (_: string, value: unknown, { source = '' }: { source?: string } = {}) =>
    mayBeRounded(value) && /^-?\d+$/.test(source) ? source : value;
  return { ...result, structuredContent: JSON.parse(exact ?? marked, keepDigits) };
}

function parseOrNothing(json: string): unknown {
  try {
    return JSON.parse(json);
  } catch {
    return undefined;
  }
}
