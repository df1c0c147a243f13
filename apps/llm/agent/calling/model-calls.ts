/**
 * Makes one LLM call: chooses a model, fits the prompt, reserves budget, waits for a server slot, and records the
 * usage.
 */

import { readWorkScope } from '../../../../client/internal.ts';
import { causeOf, type FailureCause } from '../../../../protocol/calls/index.ts';
import { AmpError } from '../../../../protocol/errors.ts';
import { oneLine } from '../../../../protocol/models/fence.ts';
import { costOfTokens } from '../../../../protocol/models/model-prices.ts';
import type { CallPriority } from '../../../../protocol/models/model-slots.ts';
import { createCalls, errorTextOf } from '../../../jobs/job/index.ts';
import { type AnswerForm, readAnswer } from '../answers.ts';
import { type Audit, type CallContext, listReaders } from '../call-context.ts';
import type { Rows } from '../journal.ts';
import type { ModelAnswer, ModelRequest } from '../model.ts';
import { countTokens, listImages } from '../prompt.ts';
import type { AdmitCall } from './admit-call.ts';
import { type ModelOption, noRecord, priceOfCall, rankModels, type TrackRecord } from './choose-model.ts';
import {
  chooseWindow,
  fitWindow,
  measureContext,
  type PromptContent,
  promptShare,
  windowTokensDefault,
} from './fit-context-window.ts';
import type { WaitForSlot } from './slots.ts';

interface ModelCallsComponents {
  readonly models: readonly ModelOption[];
  readonly admit: AdmitCall;
  /** Where the models' records are kept. */
  readonly usage: Rows;
  readonly waitForSlot: WaitForSlot;
  readonly audit: Audit;
  readonly callsAtOnce: number;
  readonly onProblem: (problem: string) => void;
}

export interface WantedCall extends PromptContent {
  readonly complexity: number;
  readonly priority: CallPriority;
  /** An answer in another form is a failure of the model. */
  readonly form?: AnswerForm<unknown> | undefined;
  /** Overrides the model's sampling settings, for example to get independent samples. */
  readonly sampling?: Pick<ModelRequest, 'temperature' | 'seed'> | undefined;
  /** A limit on the answer for this call, besides the budget's limit. */
  readonly answerTokensMax?: number | undefined;
  readonly onText?: ((piece: string) => void) | undefined;
  /** Called before each attempt, with this model or another. */
  readonly onStart?: (() => void) | undefined;
}

export interface ModelCalls {
  /**
   * Calls a model. In the result, `record` identifies the model and kind of work for `judge`, and `canGoOn` is true if
   * no budget limited the output.
   */
  call(
    wanted: WantedCall,
    callContext: CallContext,
  ): Promise<ModelAnswer & { readonly record: string; readonly canGoOn: boolean }>;
  /** Records a review score, from 0 to 1, for the work that a call produced. */
  judge(record: string, score: number): void;
}

/** A call may wait long for a slot or an approval. It ends with its context's signal, or after a day. */
export const waitingMsMax = 24 * 3_600_000;
/** After a model fails, other models are preferred for this long. It covers a server restart. */
const restMs = 30_000;
/** The budget counts as used up if it leaves fewer tokens than this for the answer. */
const answerTokensMin = 50;
/** The smallest window in use is 2,048 tokens, so a shorter prompt needs no request for the server's window. */
const alwaysFittingTokens = 1_024;
/** Three reductions cover a tokenizer that counts four times the estimate, as with digits. */
const fitAttemptsMax = 4;
const shrinkFactor = 0.6;
/** Some hosted models refuse a higher limit for the answer. */
const limitTokensMax = 16_384;
/** The half-life of a model's track record, so that a model that did badly gets another chance. */
const halfLifeMs = 7 * 24 * 3_600_000;

export function createModelCalls(parts: ModelCallsComponents): ModelCalls {
  const atOnce = createCalls({ callsAtOnce: parts.callsAtOnce, callMs: waitingMsMax });
  const restsUntilMs = new Map<string, number>();
  const keyOf = ({ name, endpoint }: ModelOption) => `${endpoint} ${name}`;

  async function callBest(wanted: WantedCall, callContext: CallContext) {
    const { complexity } = wanted;
    const recordName = (model: ModelOption) => `record ${model.name} ${Math.ceil(complexity / 2)}`;
    const able = parts.models.filter(
      (model) => model.images === true || listImages(wanted.blocks).length === 0,
    );
    const ranked = rankModels(able, {
      complexity,
      tokenCount: measureContext(wanted).whole,
      recordOf: (model) => readRecord(recordName(model)),
      isResting: (model) => Date.now() < (restsUntilMs.get(keyOf(model)) ?? 0),
    });
    const errors: unknown[] = [];
    for (const model of ranked) {
      if (errors.length > 0) parts.onProblem(`falls back to ${model.name}: ${errorTextOf(errors.at(-1))}`);
      try {
        return { ...(await callFitted(model, wanted, callContext)), record: recordName(model) };
      } catch (error) {
        callContext.signal.throwIfAborted();
        errors.push(error);
      }
    }
    // If any model failed with a temporary error, throw that one, so that the caller retries.
    const isFinal = (error: unknown) => error instanceof AmpError && error.facts.isFinal;
    throw errors.find((error) => !isFinal(error)) ?? errors[0];
  }

  /** Fits the prompt to the server's real window, and shortens it further if the server still cuts it. */
  async function callFitted(model: ModelOption, wanted: WantedCall, callContext: CallContext) {
    const { whole } = measureContext(wanted);
    let { window } = model;
    for (let attempt = 1; ; attempt++) {
      const served =
        whole > alwaysFittingTokens ? await model.call.readWindow?.(listReaders(callContext)) : undefined;
      window = chooseWindow(window, served);
      if (window === served && whole > window * promptShare) {
        parts.onProblem(
          `shortens a prompt of about ${whole} tokens: the server runs ${model.name} with a context window of ${window}.`,
        );
      }
      try {
        const answer = await callOne({ ...model, window }, wanted, callContext);
        return attempt === 1 ? answer : { ...answer, isShortened: true };
      } catch (error) {
        const isPromptCut = error instanceof AmpError && error.facts.isPromptCut;
        if (!isPromptCut || attempt === fitAttemptsMax) throw error;
        parts.onProblem(`sends a shorter prompt: ${error.what}`);
        window = Math.floor(Math.min(window, whole / promptShare) * shrinkFactor);
      }
    }
  }

  function callOne(model: ModelOption, wanted: WantedCall, callContext: CallContext) {
    const run = (own: CallContext) => callAdmitted(model, wanted, own);
    return callContext.think?.((thought) => run({ ...callContext, thought })) ?? run(callContext);
  }

  async function callAdmitted(model: ModelOption, wanted: WantedCall, callContext: CallContext) {
    const { name, endpoint, window = windowTokensDefault } = model;
    const { system, tools = [], form } = wanted;
    const images = listImages(wanted.blocks);
    const { signal, id: work, trace } = callContext;
    const readers = listReaders(callContext);
    const isBackground =
      wanted.priority === 'idle' ||
      (wanted.priority === 'normal' && (callContext.job ?? callContext.thought) === undefined);
    const { tokenCount: readCount, ...fitted } = fitWindow(wanted, window);
    const { spare, settle, terms, fallShort } = await parts.admit(model, callContext, {
      readCount,
      imageCount: images.length,
      least: {
        tokens: readCount + answerTokensMin,
        cost: priceOfCall(model, readCount, answerTokensMin),
        calls: 1,
      },
    });
    const limit = limitAnswer(model, readCount, spare, wanted.answerTokensMax);
    const slot = endpoint === undefined ? undefined : parts.waitForSlot(endpoint, wanted.priority, signal);
    const endSlot = await slot?.catch((error: unknown) => {
      settle();
      throw error;
    });
    const startedAtMs = Date.now();
    const endCall = callContext.beginCall?.({
      tokens: readCount,
      ...(model.price && { cost: priceOfCall(model, readCount, 0) }),
    });
    let streamed = '';
    let answer: ModelAnswer | undefined;
    let isFailed = true;
    let hasBillGap = false;
    let cause: FailureCause | undefined;
    try {
      wanted.onStart?.();
      answer = await model.call({
        system,
        tools,
        signal,
        ...fitted,
        ...(images.length > 0 && { images }),
        ...(form === undefined ? {} : { schema: form.schema }),
        ...limit,
        // Another model's URL may be a node's `/v1`, so it gets a list without any server.
        ...(readers && { readers: model.shared === undefined ? [] : readers }),
        ...(model.shared !== undefined && { terms: { ...terms, isBackground } }),
        ...wanted.sampling,
        onText(piece) {
          streamed += piece;
          wanted.onText?.(piece);
        },
      });
      hasBillGap = answer.hasBillGap === true;
      checkAnswer(answer, wanted);
      isFailed = false;
      if (answer.writtenBy !== undefined) callContext.onSharedModel?.(answer.writtenBy);
      return { ...answer, canGoOn: (limit.answerTokensMax ?? model.maxTokens) === undefined };
    } catch (error) {
      hasBillGap ||= error instanceof AmpError && error.facts.hasBillGap === true;
      const shortfall = error instanceof AmpError && error.facts.isOverGrant === true && fallShort();
      if (shortfall) throw shortfall;

      cause = causeOf(error);
      // A refused or filtered reply is billed too.
      if (error instanceof AmpError) answer ??= error.facts.billed as ModelAnswer | undefined;
      if (!signal.aborted) restsUntilMs.set(keyOf(model), Date.now() + restMs);
      throw error;
    } finally {
      // A call that this side ended has been read, and is billed.
      const tokenCount = signal.aborted ? readCount + countTokens(streamed) : 0;
      const price = answer?.writtenBy === undefined ? model.price : answer.price;
      const { written, ...used } = measureUse(price, readCount, answer ?? { text: streamed, tokenCount });
      endSlot?.({ model: name, ...used, written, isFailed, work, trace });
      const outcome = isFailed ? 'failed' : 'done';
      void parts.audit(
        { kind: 'model', name, outcome, tookMs: Date.now() - startedAtMs, ...used },
        callContext,
      );
      endCall?.();
      if (hasBillGap) callContext.thought?.spend({}, { isPartial: true });
      if (answer !== undefined) callContext.thought?.spend({ calls: 1, ...used });
      else if (signal.aborted || streamed !== '') callContext.thought?.spend({ calls: 1 });
      else callContext.thought?.withdraw(cause);
      settle(
        used.tokens === 0
          ? undefined
          : { calls: 1, ...(price === undefined ? { tokens: used.tokens } : used) },
      );
    }
  }

  function readRecord(name: string): TrackRecord {
    const kept = parts.usage.load<TrackRecord & { atMs: number }>(name);
    if (kept === undefined) return noRecord;
    const weight = 0.5 ** (Math.max(0, Date.now() - kept.atMs) / halfLifeMs);
    return { good: kept.good * weight, bad: kept.bad * weight };
  }

  return {
    call(wanted, callContext) {
      const payer = callContext.payer ?? readWorkScope()?.terms?.payer;
      return atOnce.run(callContext.signal, (signal) => callBest(wanted, { ...callContext, payer, signal }));
    },
    judge(record, score) {
      const { good, bad } = readRecord(record);
      parts.usage.save(record, { good: good + score, bad: bad + 1 - score, atMs: Date.now() });
    },
  };
}

/**
 * Sets an output token limit if the budget allows less than the model could write. Servers reject a limit beyond their
 * context window.
 */
function limitAnswer(
  model: ModelOption,
  readCount: number,
  spare: { tokens: number; cost: number },
  wantedMax = Infinity,
) {
  const { window = windowTokensDefault } = model;
  const tokenPrice = priceOfCall(model, 0, 1);
  const paid = Math.min(
    wantedMax,
    answerTokensMin + Math.min(spare.tokens, tokenPrice === 0 ? Infinity : spare.cost / tokenPrice),
  );
  const capacity = Math.max(window * (1 - promptShare), window - readCount / promptShare);
  return paid > limitTokensMax ? {} : { answerTokensMax: Math.floor(Math.min(paid, capacity)) };
}

function checkAnswer({ text, calls = [] }: ModelAnswer, { form, tools = [] }: WantedCall): void {
  if (calls.length > 0 && tools.length > 0) return;
  if (text.trim() === '') throw new Error('The model returned an empty answer.');
  if (form !== undefined && readAnswer(form, text) === undefined) {
    throw new Error(`The model's answer does not have the requested format: "${oneLine(text, 200)}".`);
  }
}

/**
 * Returns a call's usage as the server counted it, or an estimate if the server reports none or the answer was
 * interrupted.
 */
function measureUse(
  price: ModelOption['price'],
  readCount: number,
  { text, calls = [], ...counted }: ModelAnswer,
) {
  const written =
    counted.writtenCount || countTokens(calls.length === 0 ? text : text + JSON.stringify(calls));
  const estimate = written === 0 ? 0 : readCount + written;
  const tokens = Math.min(1e9, Math.ceil(counted.tokenCount > 0 ? counted.tokenCount : estimate));
  return {
    tokens,
    written: Math.max(0, Math.min(tokens, Math.ceil(written))),
    cost: costOfTokens(price, {
      ...counted.details,
      input: Math.max(0, tokens - written),
      output: written,
    }),
  };
}
