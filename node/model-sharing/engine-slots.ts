/**
 * Finds how many calls a vLLM or SGLang server should run. No setting says that, because it depends on the lengths of the
 * prompts. Running calls may hold 70 % of the KV cache. The rest keeps the conversations that are between two calls.
 * @see vLLM's `vllm/v1/metrics/loggers.py`, and SGLang's `metrics/collector.py` and `entrypoints/v1_loads.py`
 */
import type { ModelServer } from '../../protocol/models/shared-models.ts';
import type { ModelService } from '../llm-scheduler/index.ts';
import { EngineProgress, type EngineWork } from './engine-progress.ts';

/**
 * The prompt tokens that a server has looked up in its prefix cache since its start, and how many of them it has
 * found.
 */
export interface CacheCounts {
  readonly queries: number;
  readonly hits: number;
}

export interface EngineLoad extends EngineWork {
  readonly cache?: CacheCounts | undefined;
}

const slotLimits = { min: 4, first: 24, max: 1_000 };
const usageTarget = 0.7;
/** The share of a surplus that one reading removes. */
const fallingWeight = 0.2;
/** The most that one reading adds. It is little, because dialogues that have just begun will still grow. */
const rising = { slots: 0.4, share: 0.01 };
/** Beyond its slots, a server takes this share for the calls of people, so that they never wait behind a batch. */
const spareShare = 0.1;
const readMs = 1_000;
const readTimeoutMs = 5_000;

/** SGLang has the first path only with `--enable-metrics`. */
const gaugePaths = ['/metrics', '/v1/loads?include=core&format=prometheus'];
const gauges = {
  running: /^(?:vllm:num_requests_running|sglang[:_]num_running_reqs)(?:\{.*\})? (\S+)/gm,
  waiting: /^(?:vllm:num_requests_waiting|sglang:num_queue_reqs|sglang_num_waiting_reqs)(?:\{.*\})? (\S+)/gm,
  usage: /^(?:vllm:(?:kv|gpu)_cache_usage_perc|sglang[:_]token_usage)(?:\{.*\})? (\S+)/gm,
  queries: /^(?:vllm:prefix_cache_queries|sglang[:_]prompt_tokens)_total(?:\{.*\})? (\S+)/gm,
  hits: /^(?:vllm:prefix_cache_hits|sglang[:_]cached_tokens)_total(?:\{.*\})? (\S+)/gm,
  // SGLang's `generation_tokens_total` grows only when a call ends.
  written:
    /^(?:vllm:generation_tokens_total(?:\{.*\})?|sglang:realtime_tokens_total\{.*mode="decode".*\}) (\S+)/gm,
};

/** A server with several engines has a value for each. Returns `undefined` for any other text. */
export function readGauges(text: string): EngineLoad | undefined {
  const read = (gauge: RegExp) =>
    [...text.matchAll(gauge)].map(([, value]) => Number(value)).filter(Number.isFinite);
  const sum = (values: readonly number[]) => values.reduce((total, value) => total + value, 0);
  const running = read(gauges.running);
  const queries = read(gauges.queries);
  const written = read(gauges.written);
  if (running.length === 0) return undefined;

  return {
    running: sum(running),
    waiting: sum(read(gauges.waiting)),
    usage: Math.max(0, ...read(gauges.usage)),
    cache: queries.length === 0 ? undefined : { queries: sum(queries), hits: sum(read(gauges.hits)) },
    written: written.length === 0 ? undefined : sum(written),
  };
}

/** The slots of one server, from its readings. */
export class SlotEstimate {
  #slots = slotLimits.first;

  get slots(): number {
    return Math.round(this.#slots);
  }

  note({ running, waiting, usage }: EngineLoad): void {
    if (running === 0) return;

    // A few calls always wait, while the server reads the prompts before them.
    const isQueueing = waiting > 2 + running / 8;
    const fitting = usage > 0 ? (running * usageTarget) / usage : Infinity;
    const wanted = Math.min(fitting, isQueueing ? 1.1 * running + 2 : slotLimits.max);
    const surplus = this.#slots - Math.max(slotLimits.min, wanted);

    if (surplus > 0) {
      this.#slots -= fallingWeight * surplus;
    } else if (running >= this.#slots / 2) {
      this.#slots += Math.min(-surplus, rising.slots + rising.share * this.#slots);
    }
  }
}

interface Engine {
  /** Absent if somebody has written the server's slots. */
  readonly estimate: SlotEstimate | undefined;
  readonly progress: EngineProgress;
  readonly gaugeUrl: string;
  readonly headers: ModelServer['headers'];
  isFollowed: boolean;
  cache: CacheCounts | undefined;
}

export class EngineSlots {
  readonly #scheduler: ModelService;
  /** By the URL of the server. */
  readonly #engines = new Map<string, Engine>();
  readonly #wanted = new Map<string, ModelServer>();

  constructor(scheduler: ModelService) {
    this.#scheduler = scheduler;
  }

  /** A server without gauges keeps the node's setting, and so does one whose slots somebody has written. */
  async add(server: ModelServer): Promise<void> {
    const { url, headers, isHosted, slots } = server;
    this.remove(url);
    if (isHosted) return;

    const hasWrittenSlots = slots !== undefined || this.#scheduler.hasWrittenSlots(url);
    this.#wanted.set(url, server);
    for (const path of gaugePaths) {
      const gaugeUrl = url.replace(/\/v1\/?$/, '') + path;
      const load = await fetchGauges(gaugeUrl, headers);
      if (load === undefined || this.#wanted.get(url) !== server) continue;

      this.#engines.set(url, {
        estimate: hasWrittenSlots ? undefined : new SlotEstimate(),
        progress: new EngineProgress(),
        gaugeUrl,
        headers,
        isFollowed: false,
        cache: load.cache,
      });
      return this.#apply(url);
    }
  }

  remove(url: string): void {
    this.#wanted.delete(url);
    if (this.#engines.get(url)?.estimate !== undefined) this.#scheduler.setSlots(url, undefined);
    this.#engines.delete(url);
  }

  /** The number of slots that the calls of stored runs may fill. */
  slotsOf(url: string): number {
    return this.#engines.get(url)?.estimate?.slots ?? this.#scheduler.loadOf(url).slots;
  }

  cacheOf(url: string): CacheCounts | undefined {
    return this.#engines.get(url)?.cache;
  }

  progressOf(url: string): EngineProgress | undefined {
    return this.#engines.get(url)?.progress;
  }

  /** Call it when a call starts. The gauges are read for as long as the server has any. */
  follow(url: string): void {
    const engine = this.#engines.get(url);
    if (engine === undefined || engine.isFollowed) return;

    engine.isFollowed = true;
    setTimeout(async () => {
      const load = await fetchGauges(engine.gaugeUrl, engine.headers);
      engine.isFollowed = false;
      if (this.#engines.get(url) !== engine) return;

      if (load !== undefined) engine.estimate?.note(load);
      engine.progress.note(load);
      engine.cache = load?.cache ?? engine.cache;
      this.#apply(url);
      if (this.#scheduler.loadOf(url).running > 0) this.follow(url);
    }, readMs).unref();
  }

  #apply(url: string): void {
    if (this.#engines.get(url)?.estimate === undefined) return;
    this.#scheduler.setSlots(url, Math.ceil(this.slotsOf(url) * (1 + spareShare)));
  }
}

async function fetchGauges(url: string, headers: Engine['headers']): Promise<EngineLoad | undefined> {
  const init = { headers, redirect: 'error', signal: AbortSignal.timeout(readTimeoutMs) } as const;
  const [reply] = await Promise.allSettled([fetch(url, init).then((response) => response.text())]);
  return reply.status === 'fulfilled' ? readGauges(reply.value) : undefined;
}
