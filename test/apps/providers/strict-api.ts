/** What the strict mocks of hosted APIs share: a scripted model, a prompt cache, and a record of their calls. */
import { createHash } from 'node:crypto';
import { getEncoding } from 'js-tiktoken';

export type Json = ReturnType<typeof JSON.parse>;

export interface ApiRequest {
  readonly path: string;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  readonly body: Json;
}

export type ApiReply =
  | { readonly status: number; readonly json: Json }
  | { readonly events: readonly Json[]; readonly cachedTokens: number; readonly resultCount: number };

export const apiKey = 'sk-test-0123456789';
const encoding = getEncoding('o200k_base');
export const countTokens = (value: unknown) => encoding.encode(JSON.stringify(value)).length;
export const digestOf = (value: unknown) =>
  createHash('sha256').update(JSON.stringify(value)).digest('base64');

/** The cache of OpenAI and Gemini: the longest prefix of an earlier prompt, from 1,024 tokens on, in steps of 128. */
export function createPrefixCache(): (prompt: unknown) => number {
  const seen: number[][] = [];
  return (prompt) => {
    const tokens = encoding.encode(JSON.stringify(prompt));
    const common = (other: number[]) =>
      (tokens.findIndex((token, at) => token !== other[at]) + 1 || tokens.length + 1) - 1;
    const longest = Math.max(0, ...seen.map(common));
    seen.push(tokens);
    return longest < 1_024 ? 0 : longest - (longest % 128);
  };
}

export type Move = { readonly text: string } | { readonly name: string; readonly input: object };

/** A model that researches with eight tool calls, or passes `agent check`. `prompt` is the whole request as JSON. */
export function chooseMove(prompt: string, tools: readonly string[], results: readonly string[]): Move {
  const gateTools = tools.filter((name) => name.includes('gate'));
  if (gateTools.length > 0) {
    return results.length < gateTools.length
      ? { name: gateTools[results.length]!, input: { building: 'library', gate: 'north-7' } }
      : { text: `The code is ${results.at(-1)}.` };
  }
  if (prompt.includes('sky_colour')) return { text: '{"sky_colour":"blue"}' };
  if (!tools.includes('read_document')) return { text: 'Hello.' };
  if (prompt.includes('Who has signed')) return { text: 'Ida Berg signed it [1].' };
  if (results.length === 0) {
    return { name: 'search_documents', input: { query: 'notice for the Acme contract' } };
  }
  if (results.length < 8) return { name: 'read_document', input: { file: `annex-${results.length}.md` } };
  const [, number] = /\[(\d+)\][^[]*?The last annex allows 45 days/.exec(results.at(-1)!) ?? [];
  return { text: number === undefined ? 'The annex was cut.' : `The last annex allows 45 days [${number}].` };
}
