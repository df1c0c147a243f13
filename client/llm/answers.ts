/**
 * The answers that a model gives as data: what is asked for, as a schema and in words, and a tolerant reading of what
 * comes back. Small models fence their JSON, talk around it, leave it unfinished, and write "yes" for true.
 */
import { jsonrepair } from 'jsonrepair';
import { oneLine } from '../../protocol/fence.ts';

/** One kind of answer. */
export interface AnswerForm<T> {
  readonly schema: Readonly<Record<string, unknown>>;
  /** The form by example, for the prompt. */
  readonly example: string;
  /** `undefined` when the object is no such answer. */
  read(answer: Readonly<Record<string, unknown>>): T | undefined;
}

/** Whether a request is the agent's trade. */
export interface ModelJudgement {
  readonly isFit: boolean;
  readonly confidence: number;
  readonly offer: string;
}

export const judgementForm: AnswerForm<ModelJudgement> = {
  schema: objectOf({
    fits: { type: 'boolean' },
    confidence: { type: 'number', description: 'from 0 to 1' },
    offer: { type: 'string', description: 'one sentence: what you would make' },
  }),
  example: '{"fits": true, "confidence": 0.8, "offer": "one sentence: what you would make"}',
  read({ fits, confidence, offer }) {
    const isFit = readSwitch(fits);
    if (isFit === undefined) return undefined;
    return { isFit, confidence: readShare(confidence) ?? 0.5, offer: typeof offer === 'string' ? offer : '' };
  },
};

/** What the agent thinks of others' contributions, by their numbers in the prompt. */
export interface ModelOpinion {
  readonly of: number;
  readonly verdict: 'accept' | 'change' | 'concern' | 'none';
  readonly why: string;
}

export const reviewForm: AnswerForm<readonly ModelOpinion[]> = {
  schema: objectOf({
    reviews: {
      type: 'array',
      items: objectOf({
        of: { type: 'integer', description: 'number of the contribution' },
        verdict: { type: 'string', enum: ['accept', 'change', 'concern', 'none'] },
        why: { type: 'string' },
      }),
    },
  }),
  example: '{"reviews": [{"of": 1, "verdict": "accept", "why": ""}]}',
  read({ reviews }) {
    if (!Array.isArray(reviews)) return undefined;
    return reviews.flatMap((one: unknown) => {
      if (typeof one !== 'object' || one === null) return [];
      const { of, verdict, why } = one as Readonly<Record<string, unknown>>;
      const number = Number.parseInt(String(of), 10);
      if (!Number.isSafeInteger(number)) return [];
      const said = String(verdict).toLowerCase();
      const isKnown = said === 'accept' || said === 'change' || said === 'concern';
      return [
        { of: number, verdict: isKnown ? said : 'none', why: typeof why === 'string' ? why.trim() : '' },
      ];
    });
  },
};

/** The options that the agent chooses, the best first; none to abstain. */
export function ballotForm(options: readonly string[]): AnswerForm<{ choice: string[]; opinion: string }> {
  const optionOf = (said: unknown) =>
    options.find((one) => one === said) ??
    options.find((one) => one.toLowerCase() === String(said).trim().toLowerCase());
  return {
    schema: objectOf({
      choice: { type: 'array', items: { type: 'string', enum: options } },
      why: { type: 'string' },
    }),
    example: '{"choice": ["one of the options"], "why": "one sentence"}',
    read({ choice, why }) {
      const said = [choice].flat();
      const chosen = said.flatMap((one) => optionOf(one) ?? []);
      if (chosen.length < said.length) return undefined;
      return { choice: [...new Set(chosen)], opinion: typeof why === 'string' ? oneLine(why, 1_000) : '' };
    },
  };
}

/** Read an answer of this form out of what a model said; `undefined` when there is none in it. */
export function readAnswer<T>(form: AnswerForm<T>, said: string): T | undefined {
  for (const candidate of listCandidates(said)) {
    const found = parseObject(candidate);
    const answer = found === undefined ? undefined : form.read(found);
    if (answer !== undefined) return answer;
  }
  return undefined;
}

/** The whole, what is fenced, and what stands between the first brace and the last. */
function listCandidates(said: string): readonly string[] {
  const fenced = [...said.matchAll(/```(?:json)?\s*([\s\S]*?)(?:```|$)/gi)].map((match) => match[1]!);
  return [...fenced, said].flatMap((text) => {
    const start = text.indexOf('{');
    if (start < 0) return [];
    const end = text.lastIndexOf('}');
    // Without an end it was cut off: what is there is read.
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

function objectOf(properties: Readonly<Record<string, unknown>>): Readonly<Record<string, unknown>> {
  return { type: 'object', properties, required: Object.keys(properties), additionalProperties: false };
}

function readSwitch(value: unknown): boolean | undefined {
  if (typeof value === 'boolean') return value;
  const word = String(value).toLowerCase();
  if (/^(yes|true|1)\b/.test(word)) return true;
  return /^(no|false|0)\b/.test(word) ? false : undefined;
}

/** 0.8, "0.8", "80%" and 80 are the same. */
function readShare(value: unknown): number | undefined {
  const number = Number.parseFloat(String(value));
  if (!Number.isFinite(number)) return undefined;
  return Math.min(1, Math.max(0, number > 1 ? number / 100 : number));
}
