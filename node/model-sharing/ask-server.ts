/** Sends a call to its LLM server, as often as it has to be adapted, and counts what all tries have used. */
import { unseenTokensPerSecond } from '../../protocol/budget/grants.ts';
import type { FailureCause } from '../../protocol/calls/index.ts';
import { pickReplyHeaders, type RequestFields } from '../../protocol/models/apis/index.ts';
import { findCost, type TokenCounts } from '../../protocol/models/model-prices.ts';
import { classifyRefusal, mayBeAboutSize } from '../../protocol/models/provider-refusals.ts';
import { AnswerLimit } from './answer-limit.ts';
import type { WatchedCall } from './engine-progress.ts';
import type { InferenceRequest } from './inference-request.ts';
import type { Call } from './served-call.ts';
import { type Answer, readAnswer } from './upstream.ts';
import type { Used } from './wire.ts';

export interface ServerReply {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  /** A whole reply is one piece. Texts are Latin-1. */
  readonly pieces: AsyncIterable<string> | readonly string[];
  /** Set if the server has refused the call. */
  readonly cause?: FailureCause;
}

/** One request to the server. */
interface Try {
  readonly startedAtMs: number;
  readonly isStream: boolean;
  /** Set if the server's gauges replace the stream. */
  watched?: WatchedCall;
  answer?: Answer;
  /** The server has refused it, or its connection has failed while the caller was still there. */
  hasFailed?: boolean;
}

export class ServerExchange {
  /** The time until the LLM server began its reply. */
  replyMs: number | undefined;
  readonly #call: Call;
  readonly #request: InferenceRequest;
  readonly #fields: RequestFields;
  readonly #limit: AnswerLimit;
  readonly #tries: Try[] = [];

  constructor(call: Call, request: InferenceRequest, fields: RequestFields) {
    this.#call = call;
    this.#request = request;
    this.#fields = fields;
    this.#limit = new AnswerLimit(call.allowance, call.learned, {
      isAdded: request.outputMax === undefined,
      isWhole: !request.isStream && request.answers === 1 && request.storedId === undefined,
    });
  }

  /** @throws Error if the connection fails, or the caller leaves */
  async ask(): Promise<ServerReply> {
    let cutReply: ServerReply | undefined;

    for (;;) {
      const { reply, isAboutSize } = await this.#send();
      if (reply.cause?.fault === 'rate') this.#limit.noteRateLimit();
      if (isAboutSize && this.#limit.lower()) continue;
      if (isAboutSize && cutReply !== undefined) return cutReply;

      const { completion } = this.#last.answer!;
      const isAnswer = reply.cause === undefined && completion.isEnded && completion.fault === undefined;
      const isCut = completion.stop === 'limit' && !completion.isFiltered;
      if (!isAnswer || !this.#limit.raiseAfter(this.#count(this.#last), isCut)) return reply;
      cutReply = reply;
    }
  }

  noteBreak(): void {
    this.#last.hasFailed = true;
  }

  get isComplete(): boolean {
    const { answer, hasFailed } = this.#last;
    return !hasFailed && answer?.completion.isEnded === true && answer.completion.fault === undefined;
  }

  get hasFailed(): boolean {
    return this.#last.hasFailed === true || this.#last.answer?.completion.fault !== undefined;
  }

  get cachedTokens(): number | undefined {
    return this.#last.answer?.completion.usage?.cacheRead;
  }

  /** The usage of all tries so far. */
  get used(): Used {
    const sum = { input: 0, output: 0, cost: undefined as number | undefined };

    for (const sent of this.#tries) {
      const counts = this.#count(sent);
      const cost = findCost(this.#call.model.price, counts, sent.answer?.statedCost());
      sum.input += counts.input;
      sum.output += counts.output;
      if (cost !== undefined) sum.cost = (sum.cost ?? 0) + cost;
    }
    return sum;
  }

  get #last(): Try {
    return this.#tries.at(-1)!;
  }

  /** Sends the request, and again as long as its API can adapt it to the server's refusal. */
  async #send(): Promise<{ readonly reply: ServerReply; readonly isAboutSize?: boolean }> {
    const { route, server, model, head, learned, signal, post, progress } = this.#call;
    const { refusedFields } = learned;
    const request = this.#request;
    const { api } = request;

    // A stream shows a silent server, and what a cancelled call has written. Gauges show both for a fraction of the
    // CPU time, but too roughly for a price.
    const isRead = head.isRead === true && !request.isStream;
    const isWatched = isRead && model.price === undefined && progress?.isKnown === true;
    const isCollected = isRead && !isWatched && !refusedFields.has('stream');
    const sent = { ...this.#fields, model: model.name, ...(isCollected && { stream: true }) };
    const options = { route, provider: model.api, outputMax: this.#limit.tokens, refusedFields };
    const prepared = api.prepare(sent, options);

    for (;;) {
      const current: Try = { startedAtMs: Date.now(), isStream: request.isStream || isCollected };
      this.#tries.push(current);
      if (isWatched) current.watched = progress.watch(signal);
      const response = await post(server, request, JSON.stringify(sent), current.watched?.signal ?? signal);
      this.replyMs = Date.now() - current.startedAtMs;

      const status = response.statusCode!;
      const headers = pickReplyHeaders(api, response.headers);
      const answer = readAnswer(response, server, api, prepared);
      current.answer = answer;
      current.hasFailed = status >= 300;

      if (status < 300 && answer.isStream && !isCollected) {
        return { reply: { status, headers, pieces: answer.readEvents() } };
      }
      if (status < 300 && answer.isStream) {
        const whole = await answer.collect();
        // Its whole replies may have the usage that its streams lack.
        if (this.isComplete && answer.completion.usage === undefined) refusedFields.add('stream');
        return {
          reply: { status, headers: { ...headers, 'content-type': 'application/json' }, pieces: [whole] },
        };
      }

      const whole = await answer.readWhole();
      if (status < 300) return { reply: { status, headers, pieces: [whole] } };

      const body = Buffer.from(whole, 'latin1').toString();
      const isInvalid = status === 400 || status === 422;
      if (isInvalid && isCollected && /\bstream|include_usage/i.test(body)) {
        refusedFields.add('stream');
        return this.#send();
      }
      if (isInvalid && prepared.adapt?.(body)) continue;

      const refusal = { status, body, nowMs: Date.now(), readHeader: (name: string) => headers[name] };
      const cause = classifyRefusal(refusal);
      const isAboutSize =
        cause.fault === 'input' && cause.retryAfterMs === undefined && mayBeAboutSize(refusal);
      return { reply: { status, headers, pieces: [whole], cause }, isAboutSize };
    }
  }

  /** The usage that the server has stated, or else an estimate. A server that fails is paid only for what it has sent. */
  #count({ startedAtMs, isStream, watched, answer, ...sent }: Try): TokenCounts {
    const { allowance } = this.#call;
    const { demand } = this.#request;
    const { usage, isUsagePartial, fault, contentCount = 0 } = answer?.completion ?? {};
    if (usage !== undefined && !isUsagePartial) return usage;

    const hasFailed = sent.hasFailed === true || fault !== undefined;
    if (hasFailed && contentCount === 0) return usage ?? { input: 0, output: 0 };

    const guessed = isStream ? 0 : ((Date.now() - startedAtMs) / 1_000) * unseenTokensPerSecond;
    const unseen = watched?.countWritten() ?? guessed;
    const written = Math.ceil(answer?.estimateOutput() || unseen) * Math.sign(demand.answers);
    const output = allowance.outputMax === undefined ? written : Math.min(written, allowance.output);
    return { input: hasFailed ? 0 : (demand.prompt ?? demand.input), ...usage, output };
  }
}
