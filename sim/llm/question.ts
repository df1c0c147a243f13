/** What a simulated agent asks a language model, and what names the answer: its content, and nothing of when or where. */
import { createHash } from 'node:crypto';
import { toCanonicalJson } from '../../protocol/canonical.ts';
import { integer, number, optional, required, type Shape, text } from '../scenario/shape.ts';

/** A language model as a scenario names it. */
export interface SimModelSettings {
  /** Of a server that speaks OpenAI's chat completions, up to `/v1`. */
  readonly url: string;
  readonly name: string;
  /** Where the key is, never the key itself. */
  readonly key?: string;
  /** Above 0 each seed of an experiment gets answers of its own. Default 0. */
  readonly temperature?: number;
  /** Virtual time until the answer is heard. Default 2,000. */
  readonly answerMs?: number;
  /** Calls at a time, over all runs under way. Default 4. */
  readonly callsAtOnce?: number;
  /** Calls of one command; answers that are kept cost none. Default 1,000. */
  readonly callsMax?: number;
}

export const modelsShape: Shape = {
  type: 'table',
  of: {
    type: 'map',
    keys: {
      url: required({ type: 'text', pattern: /^(https?:\/\/|\$)/, example: 'http://127.0.0.1:11434/v1' }),
      name: required(text),
      key: optional({ type: 'text', pattern: /^(env|file):./, example: 'env:MODEL_KEY' }),
      temperature: optional(number(0, 2)),
      answerMs: optional(number(1)),
      callsAtOnce: optional(integer(1, 1_000)),
      callsMax: optional(integer(0)),
    },
  },
};

export interface ThinkingQuestion {
  readonly model: string;
  readonly temperature: number;
  /** Of the run, where chance has a part in the answer. */
  readonly seed?: number;
  /** Who the model is to be. */
  readonly system?: string;
  readonly prompt: string;
}

export interface ThinkingAnswer {
  readonly text: string;
  /** Read and written. */
  readonly tokenCount: number;
}

export function idOf(question: ThinkingQuestion): string {
  return createHash('sha256').update(toCanonicalJson(question)).digest('hex').slice(0, 32);
}
