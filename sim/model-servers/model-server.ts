/** A simulated LLM server: its routes, its limits, its scripted failures and its log. */
import { cutText } from '../../protocol/text/cut-text.ts';
import type { HttpReply, HttpRequest } from '../services/http-exchange.ts';
import { type Chat, readChat, toError, writeFiller } from './chat-format.ts';
import { Engine, type SetTimer } from './engine.ts';
import type {
  ModelBill,
  ModelFailure,
  ModelLogEntry,
  SimulatedModel,
  SimulatedModelInit,
  SimulatedRequest,
} from './model-server-types.ts';
import { jsonHeaders, nothingUsed, sendFailure, sendWhole, serveChat } from './serve-chat.ts';

export interface ModelServerComponents {
  /** The first label of its host name. */
  readonly name: string;
  readonly setTimer: SetTimer;
  nowMs(): number;
  /** Resets its connections. */
  onStop(): void;
}

interface FailureRule {
  readonly untilMs: number;
  decide(request: SimulatedRequest): ModelFailure | undefined;
}

const loggedPromptCharsMax = 200;
const loading = toError(503, 'unavailable_error', 'Loading model');
const ignore = () => undefined;

export const isHosted = ({ hosted, price }: SimulatedModelInit) => hosted ?? price !== undefined;

export class ModelServer implements SimulatedModel {
  readonly url: string;
  readonly log: ModelLogEntry[] = [];
  readonly model: string;
  readonly #parts: ModelServerComponents;
  readonly #init: SimulatedModelInit;
  readonly #cacheTokens: number;
  readonly #window: number;
  readonly #rules = new Set<FailureRule>();
  readonly #aborts = new Set<ReturnType<typeof serveChat>>();
  #engine: Engine | undefined;
  #readyAtMs = 0;
  /** When the rate limit has recovered from all calls so far (the generic cell rate algorithm). */
  #rateRecoversAtMs = 0;
  #callCount = 0;

  constructor(parts: ModelServerComponents, init: SimulatedModelInit) {
    this.#parts = parts;
    this.#init = init;
    this.url = `http://${parts.name}.invalid/v1`;
    this.model = init.model ?? 'simulated';
    this.#cacheTokens = init.cacheTokens ?? 450_000;
    this.#window = Math.min(init.window ?? 131_072, this.#cacheTokens);
    this.start();
  }

  get isListening(): boolean {
    return this.#engine !== undefined;
  }

  start({ loadMs = 0 } = {}): void {
    if (this.isListening) return;

    const { slots = 256, tokensPerSecond = 160, promptTokensPerSecond = 25_000 } = this.#init;
    const { streamIntervalMs = 100 } = this.#init;
    this.#readyAtMs = this.#parts.nowMs() + loadMs;
    this.#engine = new Engine(
      { slots, tokensPerSecond, promptTokensPerSecond, streamIntervalMs, cacheTokens: this.#cacheTokens },
      this.#parts.setTimer,
    );
  }

  stop(): void {
    for (const abort of this.#aborts) abort('failed');
    this.#engine = undefined;
    this.#parts.onStop();
  }

  fail(failure: Parameters<SimulatedModel['fail']>[0], { forMs = Infinity } = {}): () => void {
    const decide = typeof failure === 'function' ? failure : () => failure;
    const rule = { decide, untilMs: this.#parts.nowMs() + forMs };
    this.#rules.add(rule);
    return () => void this.#rules.delete(rule);
  }

  load() {
    return this.#engine?.load ?? { running: 0, waiting: 0 };
  }

  bill() {
    const billed = this.log.filter(({ inputTokens }) => inputTokens > 0);
    const sum = (field: keyof ModelBill) => billed.reduce((total, entry) => total + entry[field], 0);
    return {
      calls: billed.length,
      inputTokens: sum('inputTokens'),
      cachedTokens: sum('cachedTokens'),
      outputTokens: sum('outputTokens'),
      cost: sum('cost'),
    };
  }

  /** Returns a function for when the caller hangs up. */
  serve({ method, url, body }: HttpRequest, reply: HttpReply): () => void {
    const route = `${method} ${url.pathname}`;
    if (route === 'POST /v1/chat/completions') return this.#serveChat(readChat(body.toString()), reply);

    if (this.#parts.nowMs() < this.#readyAtMs) {
      sendFailure(loading, reply);
    } else if (route === 'GET /v1/models') {
      const model = { id: this.model, object: 'model', owned_by: 'vllm', max_model_len: this.#window };
      sendWhole(reply, 200, jsonHeaders, JSON.stringify({ object: 'list', data: [model] }));
    } else if (route === 'GET /metrics' && !isHosted(this.#init)) {
      sendWhole(reply, 200, { 'content-type': 'text/plain; version=0.0.4' }, this.#writeMetrics());
    } else if (route === 'GET /health') {
      sendWhole(reply, 200, {}, '');
    } else {
      sendFailure({ status: 404, body: { detail: 'Not Found' } }, reply);
    }
    return ignore;
  }

  #serveChat(chat: Chat | undefined, reply: HttpReply): () => void {
    const startedAtMs = this.#parts.nowMs();
    // Copy the text, because V8's slice of a string would keep the whole prompt in memory.
    const prompt = structuredClone(cutText(chat?.prompt ?? '', loggedPromptCharsMax));
    const note = (end: ModelLogEntry['end'], used: ModelBill) =>
      this.log.push({ prompt, startedAtMs, endedAtMs: this.#parts.nowMs(), end, ...used });

    const failure = chat
      ? this.#findFailure(chat)
      : toError(400, 'BadRequestError', 'The request is invalid.');
    if (chat === undefined || (failure !== undefined && failure.afterTokens === undefined)) {
      note('refused', nothingUsed);
      sendFailure(failure!, reply);
      return ignore;
    }

    const id = `${this.#parts.name}-${++this.#callCount}`;
    const { reply: script = 20, price } = this.#init;
    const scripted = typeof script === 'function' ? script(chat) : script;
    const call = {
      id,
      chat,
      failure,
      price,
      nowMs: startedAtMs,
      text: typeof scripted === 'string' ? scripted : writeFiller(chat, id, scripted),
      outputTokensMax: findOutputLimit(chat) ?? this.#window - chat.inputTokens,
      onEnd: (end: ModelLogEntry['end'], used: ModelBill) => {
        this.#aborts.delete(abort);
        note(end, used);
      },
    };
    const abort = serveChat(this.#engine!, call, reply);
    this.#aborts.add(abort);
    return () => abort('cancelled');
  }

  #findFailure(chat: Chat): ModelFailure | undefined {
    const nowMs = this.#parts.nowMs();
    if (nowMs < this.#readyAtMs) return loading;
    if (chat.body.model !== this.model) {
      return toError(404, 'NotFoundError', `The model \`${chat.body.model}\` does not exist.`);
    }

    const askedTokens = chat.inputTokens + (findOutputLimit(chat) ?? 1);
    if (askedTokens > this.#window) {
      const why = `This model's maximum context length is ${this.#window} tokens. However, you requested ${askedTokens} tokens.`;
      return toError(400, 'BadRequestError', why);
    }

    for (const rule of this.#rules) {
      const failure = nowMs < rule.untilMs ? rule.decide(chat) : undefined;
      if (failure !== undefined) return failure;
    }
    return this.#limitRate(nowMs);
  }

  #limitRate(nowMs: number): ModelFailure | undefined {
    const gapMs = 60_000 / (this.#init.callsPerMinute ?? Infinity);
    const waitMs = this.#rateRecoversAtMs - nowMs - Math.max(0, 1_000 - gapMs);
    if (waitMs <= 0) {
      this.#rateRecoversAtMs = Math.max(this.#rateRecoversAtMs, nowMs) + gapMs;
      return undefined;
    }

    const error = {
      message: 'Rate limit reached for requests.',
      type: 'requests',
      code: 'rate_limit_exceeded',
    };
    const headers = {
      'retry-after': String(Math.ceil(waitMs / 1_000)),
      'retry-after-ms': String(Math.ceil(waitMs)),
    };
    return { status: 429, headers, body: { error } };
  }

  /** @see https://docs.vllm.ai/en/stable/usage/metrics/ */
  #writeMetrics(): string {
    const { load, cache, counters } = this.#engine!;
    const values = {
      num_requests_running: load.running,
      num_requests_waiting: load.waiting,
      kv_cache_usage_perc: cache.usage,
      prefix_cache_queries_total: counters.inputTokens,
      prefix_cache_hits_total: counters.cachedTokens,
      prompt_tokens_total: counters.inputTokens,
      generation_tokens_total: counters.outputTokens,
      num_preemptions_total: 0,
    };
    const labels = `{engine="0",model_name=${JSON.stringify(this.model)}}`;

    return Object.entries(values)
      .map(([name, value]) => {
        const type = name.endsWith('_total') ? 'counter' : 'gauge';
        const number = Number.isInteger(value) ? value.toFixed(1) : value;
        return `# TYPE vllm:${name} ${type}\nvllm:${name}${labels} ${number}\n`;
      })
      .join('');
  }
}

const findOutputLimit = ({ body }: Chat) => body.max_completion_tokens ?? body.max_tokens ?? undefined;
