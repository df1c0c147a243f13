/** Small LLMs often leave out the tags around a tool call, and their server then returns the call as text. */
import { makeId } from '../../connection/index.ts';
import type { ToolCall, ToolDescription } from '../model.ts';

/** Longer text is not searched for the end of a call. */
const callCharsMax = 8_000;

/** The call with which `text` begins, if it names one of `tools`. The LLM invented the rest without the call's result. */
export function readWrittenCall(text: string, tools: readonly ToolDescription[]): ToolCall | undefined {
  const opening = /^\s*(?:<tool_call>|```(?:json)?)?\s*(?=\{\s*"name")/.exec(text);
  if (opening === null) return undefined;
  const json = text.slice(opening[0].length, callCharsMax);
  for (const { index } of json.matchAll(/\}/g)) {
    const { name, arguments: input } = parse(json.slice(0, index + 1)) ?? {};
    if (typeof input === 'object' && tools.some((tool) => tool.name === name))
      return { id: makeId(), name: name!, input };
  }
  return undefined;
}

function parse(json: string): { readonly name?: string; readonly arguments?: unknown } | undefined {
  try {
    return JSON.parse(json);
  } catch {
    return undefined;
  }
}
