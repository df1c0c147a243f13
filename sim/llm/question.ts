/** The LLM request of a simulated agent, and its id, which depends only on the request's content. */
import { createHash } from 'node:crypto';
import { toCanonicalJson } from '../../protocol/canonical.ts';
import { integer, number, optional, required, type Shape, text } from '../scenario/shape.ts';

/** A language model as a scenario names it. */
export interface SimModelSettings {
  /** Base URL of an OpenAI-compatible chat completions API, up to `/v1`. */
  readonly url: string;
  readonly name: string;
  /** Where to read the API key: `env:NAME` or `file:PATH`. */
  readonly key?: string;
  /** Above 0, each seed of an experiment gets separate responses. Default 0. */
  readonly temperature?: number;
  /** Virtual time until the agent receives the response. Default 2,000. */
  readonly answerMs?: number;
  /** Calls at a time, over all runs under way. Default 4. */
  readonly callsAtOnce?: number;
  /** Maximum calls per command. Recorded responses do not count. Default 1,000. */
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
  /** The run's seed, included only if the temperature is above 0. */
  readonly seed?: number;
  /** The system prompt. */
  readonly system?: string;
  readonly prompt: string;
}

export interface ThinkingAnswer {
  readonly text: string;
  /** Input plus output tokens. */
  readonly tokenCount: number;
}

export function idOf(question: ThinkingQuestion): string {
  return createHash('sha256').update(toCanonicalJson(question)).digest('hex').slice(0, 32);
}
