/** Chooses a model for a call by complexity, context window, price and past success. */
import { costOfTokens, type ModelPrice } from '../../../../protocol/models/model-prices.ts';
import type { Model } from '../model.ts';
import { countTokens } from '../prompt.ts';
import { promptShare, windowTokensDefault } from './fit-context-window.ts';

export interface ModelOption {
  /** The user's limit on the tokens of one answer. An answer that reaches it is not continued. */
  readonly maxTokens?: number | undefined;
  readonly name: string;
  readonly call: Model;
  /** The address of the model's server. The node schedules all calls to one server. @default no scheduling */
  readonly endpoint?: string;
  /** Whether a third party runs the model. @default false if `endpoint` is a local or private address */
  readonly hosted?: boolean | undefined;
  /** The context window in tokens, for input and output together. @default what the server states, or else 8,192 */
  readonly window?: number | undefined;
  /** The greatest complexity, 1 to 10, that it is good for. @default 10 */
  readonly upTo?: number | undefined;
  /** The price per million input and output tokens. @default free */
  readonly price?: ModelPrice | undefined;
  /** Whether the model accepts images. @default false */
  readonly images?: boolean | undefined;
  /** Whether the model researches documents with tools. With `true`, even a small one gets them for a lookup. @default what `call.canCallTools` says, or else false */
  readonly tools?: boolean | undefined;
  /** For a shared model of the mesh: its name, or `auto`. This option's `call` must observe the request's `readers`. */
  readonly shared?: string | undefined;
  /** Asked only when the others fail. */
  readonly isFallback?: boolean;
}

/** How often work was judged good and bad. */
export interface TrackRecord {
  readonly good: number;
  readonly bad: number;
}

export const noRecord: TrackRecord = { good: 0, bad: 0 };

/**
 * Estimates the probability that the next result is good, by Laplace's rule of succession. It is 0.5 without any
 * history.
 */
export function successOf({ good, bad }: TrackRecord): number {
  return (good + 1) / (good + bad + 2);
}

interface ChoiceFacts {
  readonly complexity: number;
  /** The token count of the full prompt. */
  readonly tokenCount: number;
  recordOf(model: ModelOption): TrackRecord;
  /** Whether the model's last call failed recently. */
  isResting(model: ModelOption): boolean;
}

/**
 * A model with a lower success estimate counts as too weak for this kind of work. Two bad results and no good one reach
 * it.
 */
const successMin = 0.3;
/** The assumed length of an answer, for comparing prices. */
const usualAnswerTokens = 500;

/** Sorts the models in the order in which to try them. Ties keep the given order. */
export function rankModels(models: readonly ModelOption[], facts: ChoiceFacts): readonly ModelOption[] {
  const keysOf = (model: ModelOption): readonly number[] => {
    const { upTo = 10, window = windowTokensDefault } = model;
    const resting = Number(facts.isResting(model));
    if (model.isFallback === true) return [resting, 1];
    const success = successOf(facts.recordOf(model));
    return [
      resting,
      0,
      Number(success < successMin),
      Math.max(0, facts.complexity - upTo),
      Math.max(0, facts.tokenCount - window * promptShare),
      priceOfCall(model, facts.tokenCount, usualAnswerTokens) / success,
      upTo,
    ];
  };
  return models
    .map((model) => ({ model, keys: keysOf(model) }))
    .sort((a, b) => a.keys.map((key, at) => key - b.keys[at]!).find((gap) => gap !== 0) ?? 0)
    .map(({ model }) => model);
}

export function priceOfCall({ price }: ModelOption, readCount: number, writtenCount: number): number {
  return costOfTokens(price, { input: readCount, output: writtenCount });
}

const demanding =
  /\b(prove|proof|deriv|design|architect|debug|optimi[sz]|analy[sz]|compar|trade-?off|refactor|implement|diagnos|evaluat|migrat|concurren|plan\b|why\b)/gi;
const technical = /```|[{};]$|[=<>≤≥∑∫^]/m;

/**
 * Estimates a request's complexity from 1 to 10 without an LLM, from its length, steps, reasoning words, code and
 * attached material.
 */
export function judgeComplexity(request: string, materialTokens: number): number {
  const passed = (value: number, marks: readonly number[]) => marks.filter((mark) => value >= mark).length;
  const stepCount = request.match(/[.?!;。？](\s|$)|\n[ \t]*[-*] /g)?.length ?? 0;
  const demands = new Set(request.toLowerCase().match(demanding)).size;
  const points =
    passed(countTokens(request), [15, 60, 250]) +
    passed(stepCount, [3, 6]) +
    2 * Math.min(3, demands) +
    Number(technical.test(request)) +
    passed(materialTokens, [2_000, 16_000]);
  return Math.min(10, 1 + points);
}
