/** The LLMs that a scenario names. */
import { integer, number, optional, required, type Shape, text } from '../scenario/shape.ts';

/** The settings of an LLM in a scenario file. */
export interface SimModelSettings {
  /** Base URL of an OpenAI-compatible chat completions API, up to `/v1`. A shared model, `mesh/NAME`, has none. */
  readonly url?: string | undefined;
  readonly name: string;
  /** Where to read the API key: `env:NAME` or `file:PATH`. */
  readonly key?: string;
  /** Above 0, each call is a new sample. Default 0. */
  readonly temperature?: number;
  /** Virtual time until the agent receives the response. Default 2,000. */
  readonly answerMs?: number;
  /** The maximum number of concurrent calls across all runs. Default 4, or 64 for a shared model. */
  readonly callsAtOnce?: number;
  /** Maximum calls per command. Recorded responses do not count. Default 1,000. */
  readonly callsMax?: number;
  /** The price of a million input and output tokens. @default that of a hosted or shared model */
  readonly price?: { readonly in: number; readonly out: number } | undefined;
  /** For an agent of a team: its file, which has the other settings of the model or the tools. */
  readonly agentFile?: string;
}

/** An LLM that a run has called. */
export interface UsedLlm {
  readonly name: string;
  /** Absent for the server's default. */
  readonly temperature?: number;
}

export interface CallUsage {
  readonly tokens: number;
  readonly inputTokens: number;
  readonly outputTokens: number;
  /** `null` if the model has no known price. */
  readonly cost: number | null;
}

/** The LLM responses that a run has used. Tool calls are not included. */
export interface UsedResponses {
  /** The file that records them. */
  readonly path: string;
  /** The state of each response, by request id. */
  readonly states: Readonly<Record<string, 'complete' | 'cut-off' | 'empty'>>;
  /** By request id. Results of releases up to 0.5.0 have none. */
  readonly usage?: Readonly<Record<string, CallUsage>>;
  /** Whether each typed reply fit its type, by request id. */
  readonly validity?: Readonly<Record<string, boolean>>;
}

export const modelsShape: Shape = {
  type: 'table',
  of: {
    type: 'map',
    keys: {
      url: optional({ type: 'text', pattern: /^(https?:\/\/|\$)/, example: 'http://127.0.0.1:11434/v1' }),
      name: required(text),
      key: optional({ type: 'text', pattern: /^(env|file):./, example: 'env:MODEL_KEY' }),
      temperature: optional(number(0, 2)),
      answerMs: optional(number(1)),
      callsAtOnce: optional(integer(1, 1_000)),
      callsMax: optional(integer(0)),
      price: optional({ type: 'map', keys: { in: required(number(0)), out: required(number(0)) } }),
    },
  },
};
