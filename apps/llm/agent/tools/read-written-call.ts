/** A server returns a tool call as text if the LLM wrote it in another format than the server's template expects. */
import { makeId } from '../../../../client/internal.ts';
import { fieldsOf } from '../../../../protocol/fields-of.ts';
import type { ToolCall, ToolDescription } from '../model.ts';

/** A call is searched for within this many characters. */
const textCharsMax = 8_000;
/** A longer text before a call without tags is an answer that shows an example. */
const leadCharsMax = 400;
const tagged = /<tool_call>|<\|?(?:python_tag|tool_call)\|?>|\[TOOL_CALLS\]|<function[= ]|<invoke /;

interface Written {
  readonly name?: unknown;
  readonly input: unknown;
}

/**
 * The first call in `text` that names one of `tools`. The LLM invented any text after it without the call's result.
 * It reads JSON with `arguments` or `parameters`, `<function=NAME>` and `<invoke name="NAME">`.
 */
export function readWrittenCall(whole: string, tools: readonly ToolDescription[]): ToolCall | undefined {
  const text = whole.slice(0, textCharsMax);
  for (const { 0: opening, 1: name, index } of text.matchAll(
    /<(?:function|invoke)(?:=| name=)"?([\w.-]+)"?>|\{\s*"(?:name|type|function|tool|arguments|parameters)"/g,
  )) {
    const lead = text.slice(0, index);
    const tool = tools.find((description) => description.name === name);
    const writtenCall =
      name === undefined
        ? readJsonCall(text.slice(index))
        : tool && readXmlCall(text.slice(index + opening.length), tool);
    if (
      writtenCall === undefined ||
      !tools.some((description) => description.name === writtenCall.name) ||
      typeof writtenCall.input !== 'object' ||
      writtenCall.input === null
    ) {
      continue;
    }
    // An example stands in inline code, or has an explanation on both sides.
    const isInInlineCode = /(?<!`)`[^`\n]*$/.test(lead.replaceAll(/`[^`\n]+`/g, ''));
    const hasProseAround = /\p{L}{2} /u.test(lead) && /\}\s*```\s*\p{L}/u.test(text);
    const isExplained = lead.length > leadCharsMax || hasProseAround;
    const isExample = isInInlineCode || (!tagged.test(lead + opening) && isExplained);
    if (!isExample) return { id: makeId(), name: String(writtenCall.name), input: writtenCall.input };
  }
  return undefined;
}

function readJsonCall(text: string): Written | undefined {
  const outer = parseStart(text);
  const call = typeof outer?.function === 'object' ? Object(outer.function) : outer;
  if (call === undefined) return undefined;
  const input = call.arguments ?? call.parameters ?? call.args ?? call.input;
  // A tool's definition has `parameters` too.
  if (call.description !== undefined) return undefined;
  return {
    name: call.name ?? call.tool ?? call.function,
    input: typeof input === 'string' ? parse(input) : input,
  };
}

function readXmlCall(text: string, { name, input: schema }: ToolDescription): Written {
  const [body = ''] = text.split(/<\/(?:function|invoke|tool_call)>/);
  if (/^\s*\{/.test(body)) return { name, input: parseStart(body.trimStart()) };
  // Captures the name and the value of `<parameter=city>Paris` or `<parameter name="city">Paris`.
  const parameters = body.matchAll(
    /<parameter(?:=| name=)"?([\w.-]+)"?>\n?([\s\S]*?)\n?(?=<\/?parameter|$)/g,
  );
  const entries = [...parameters].map(([, key = '', value = '']) => {
    const isText = JSON.stringify(fieldsOf(schema.properties)[key] ?? 'string').includes('"string"');
    return [key, isText ? value : (parse(value) ?? value)];
  });
  return { name, input: Object.fromEntries(entries) };
}

/** The JSON object with which a text begins. */
function parseStart(text: string): Record<string, unknown> | undefined {
  let depth = 0;
  for (const { 0: token, index } of text.matchAll(/"(?:[^"\\]|\\.)*"|[{}]/g)) {
    if (token === '{') depth += 1;
    else if (token === '}') depth -= 1;
    if (depth === 0) return parse(text.slice(0, index + 1)) as Record<string, unknown> | undefined;
  }
  return undefined;
}

function parse(json: string): unknown {
  try {
    return JSON.parse(json);
  } catch {
    return undefined;
  }
}
