/**
 * Structured LLM answers: their schemas, prompt examples, and a tolerant parser. Small models fence their JSON, add
 * prose around it, or leave it unfinished.
 */
import { jsonrepair } from 'jsonrepair';
import { oneLine } from '../../../protocol/models/fence.ts';
import type { Verdict } from '../../jobs/job/index.ts';

/** A structured answer format: its JSON schema, an example, and a parser. */
export interface AnswerForm<T> {
  readonly schema: Readonly<Record<string, unknown>>;
  /** The form by example, for the prompt. */
  readonly example: string;
  /** `undefined` when the object is not such an answer. */
  read(answer: Readonly<Record<string, unknown>>): T | undefined;
  /** Reads a reply without JSON, from a server that ignores the schema. */
  readText?(text: string): T | undefined;
}

export const reviewForm: AnswerForm<Verdict> = {
  schema: objectOf({ verdict: { type: 'string', enum: ['accept', 'change'] }, why: { type: 'string' } }),
  example: '{"verdict": "accept", "why": ""}',
  read({ verdict, why }) {
    const said = String(verdict).toLowerCase();
    if (said === 'accept') return { verdict: said };
    return said === 'change' && typeof why === 'string' && why.trim() !== ''
      ? { verdict: said, why: why.trim() }
      : undefined;
  },
};

/** The options that the agent chooses, the best first; none to abstain. */
export function ballotForm(options: readonly string[]): AnswerForm<{ choice: string[]; opinion: string }> {
  const optionOf = (said: unknown) =>
    options.find((option) => option === said) ??
    options.find((option) => option.toLowerCase() === String(said).trim().toLowerCase());
  return {
    schema: objectOf({
      choice: { type: 'array', items: { type: 'string', enum: options } },
      why: { type: 'string' },
    }),
    example: '{"choice": ["one of the options"], "why": "one sentence"}',
    read({ choice, why }) {
      const said = [choice].flat();
      const chosen = said.flatMap((answer) => optionOf(answer) ?? []);
      if (chosen.length < said.length) return undefined;
      return { choice: [...new Set(chosen)], opinion: typeof why === 'string' ? oneLine(why, 1_000) : '' };
    },
  };
}

/** A ballot for exactly one option. Given a list to fill, a small model lists several in no particular order. */
export function singleBallotForm(options: readonly string[]): ReturnType<typeof ballotForm> {
  return {
    ...ballotForm(options),
    schema: objectOf({ choice: { type: 'string', enum: options }, why: { type: 'string' } }),
    example: '{"choice": "one of the options", "why": "one sentence"}',
  };
}

const toBare = (text: string) =>
  text
    .replaceAll(/["'`*]/g, '')
    .trim()
    .replace(/\.$/, '')
    .toLowerCase();

/** One of the labels. A reason would cost more tokens than the label, and nobody reads it. */
export function labelForm(labels: readonly string[]): AnswerForm<string> {
  return {
    schema: objectOf({ choice: { type: 'string', enum: labels } }),
    example: '{"choice": "one of the options"}',
    read(answer) {
      const { choice = [] } = ballotForm(labels).read(answer) ?? {};
      return choice.length === 1 ? choice[0] : undefined;
    },
    readText: (text) => labels.find((label) => toBare(label) === toBare(text)),
  };
}

/** Parses an answer of this form from a model's output. Returns `undefined` if there is none. */
export function readAnswer<T>(form: AnswerForm<T>, said: string): T | undefined {
  for (const candidate of listCandidates(said)) {
    const found = parseObject(candidate);
    const answer = found === undefined ? undefined : form.read(found);
    if (answer !== undefined) return answer;
  }
  return form.readText?.(said);
}

/**
 * Lists the substrings that may hold the JSON answer: fenced code blocks, the whole text, and the span between the
 * outer braces.
 */
function listCandidates(said: string): readonly string[] {
  const fenced = [...said.matchAll(/```(?:json)?\s*([\s\S]*?)(?:```|$)/gi)].map((match) => match[1]!);
  return [...fenced, said].flatMap((text) => {
    const start = text.indexOf('{');
    if (start < 0) return [];
    const end = text.lastIndexOf('}');
    // Without a closing brace the output was truncated, so parse what is there.
    return [text.slice(start, end > start ? end + 1 : undefined)];
  });
}

function parseObject(text: string): Readonly<Record<string, unknown>> | undefined {
  try {
    const value: unknown = JSON.parse(jsonrepair(text));
    const isObject = typeof value === 'object' && value !== null && !Array.isArray(value);
    return isObject ? (value as Record<string, unknown>) : undefined;
  } catch {
    // No JSON: the next candidate, or no answer at all.
    return undefined;
  }
}

/** A JSON Schema in the strict form that constrained decoding needs. */
export function objectOf(properties: Readonly<Record<string, unknown>>): Readonly<Record<string, unknown>> {
  return { type: 'object', properties, required: Object.keys(properties), additionalProperties: false };
}
