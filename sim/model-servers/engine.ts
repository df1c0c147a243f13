/**
 * One GPU with continuous batching and chunked prefill. Each step writes one token of every reply, and reads prompts with
 * the rest of its budget. Its time is that of reading the weights and every running context, plus a time for each token.
 * A call is admitted only with room for its whole reply, so none is ever preempted.
 */
import { blockTokens, PrefixCache } from './prefix-cache.ts';

export interface EngineInit {
  readonly slots: number;
  readonly tokensPerSecond: number;
  readonly promptTokensPerSecond: number;
  readonly cacheTokens: number;
  readonly streamIntervalMs: number;
}

export interface EngineRequest {
  /** Of the prompt and the whole reply. */
  readonly blockKeys: readonly number[];
  readonly inputTokens: number;
  /** At least 1. */
  readonly outputTokens: number;
  /** Called after the first token, and then at the interval of streams. */
  readonly onProgress: (() => void) | undefined;
  readonly onEnd: () => void;
}

export interface Sequence extends EngineRequest {
  state: 'waiting' | 'reading' | 'writing' | 'ended';
  cachedTokens: number;
  /** Of the prompt. It is `undefined` until the call is admitted. */
  unreadTokens: number | undefined;
  firstStep: number;
  /** Set when it ends. */
  writtenTokens: number;
}

export type SetTimer = (delayMs: number, callback: () => void) => () => void;

/** vLLM's `max_num_batched_tokens` on an H100. */
const stepTokensMax = 8_192;
/** At 128 KiB for each token, a context of this length is as large as the weights of an 8B model. */
const weightsAsTokens = 128_000;

export class Engine {
  readonly cache: PrefixCache;
  readonly counters = { inputTokens: 0, cachedTokens: 0, outputTokens: 0 };
  readonly #init: EngineInit;
  readonly #setTimer: SetTimer;
  readonly #waiting = new Set<Sequence>();
  readonly #reading = new Set<Sequence>();
  readonly #writing = new Set<Sequence>();
  /** By the step in which they write their last token. So a step need not visit every sequence. */
  readonly #ending = new Map<number, Sequence[]>();
  #step = 0;
  #contextTokens = 0;
  #sinceProgressMs = 0;
  #isStepping = false;

  constructor(init: EngineInit, setTimer: SetTimer) {
    this.#init = init;
    this.#setTimer = setTimer;
    this.cache = new PrefixCache(init.cacheTokens);
  }

  get load() {
    return { running: this.#reading.size + this.#writing.size, waiting: this.#waiting.size };
  }

  add(request: EngineRequest): Sequence {
    const sequence: Sequence = {
      ...request,
      state: 'waiting',
      cachedTokens: 0,
      unreadTokens: undefined,
      firstStep: 0,
      writtenTokens: 0,
    };
    this.#waiting.add(sequence);
    if (!this.#isStepping) this.#beginStep();
    return sequence;
  }

  countWritten({ state, firstStep, writtenTokens }: Sequence): number {
    return state === 'writing' ? this.#step - firstStep : writtenTokens;
  }

  /** Frees the sequence's slot at once. Idempotent. */
  remove(sequence: Sequence): void {
    const { state, inputTokens, unreadTokens = 0 } = sequence;
    const writtenTokens = this.countWritten(sequence);
    sequence.writtenTokens = writtenTokens;
    sequence.state = 'ended';
    if (state === 'ended' || this.#waiting.delete(sequence)) return;

    this.#reading.delete(sequence);
    if (this.#writing.delete(sequence)) this.#contextTokens -= inputTokens + writtenTokens;
    const computedTokens = inputTokens - unreadTokens + writtenTokens;
    this.cache.unpin(sequence.blockKeys, Math.floor(computedTokens / blockTokens));
  }

  #beginStep(): void {
    const read: Sequence[] = [];
    let tokens = this.#writing.size;

    const readChunk = (sequence: Sequence) => {
      const chunk = Math.max(0, Math.min(sequence.unreadTokens!, stepTokensMax - tokens));
      tokens += chunk;
      sequence.unreadTokens! -= chunk;
      if (sequence.unreadTokens === 0) read.push(sequence);
    };
    this.#reading.forEach(readChunk);
    for (const sequence of this.#waiting) {
      if (tokens >= stepTokensMax || !this.#admit(sequence)) break;
      readChunk(sequence);
    }

    this.#isStepping = tokens > 0;
    if (!this.#isStepping) return;

    const { tokensPerSecond, promptTokensPerSecond } = this.#init;
    const memoryMs = (1_000 / tokensPerSecond) * (1 + this.#contextTokens / weightsAsTokens);
    const stepMs = memoryMs + (1_000 * tokens) / promptTokensPerSecond;
    this.#setTimer(stepMs, () => this.#endStep(read, stepMs));
  }

  #admit(sequence: Sequence): boolean {
    if (this.load.running >= this.#init.slots) return false;
    const cachedBlocks = this.cache.pin(sequence.blockKeys);
    if (cachedBlocks === undefined) return false;

    // The last token of a prompt is always computed, because it yields the first one of the reply.
    const { inputTokens } = sequence;
    sequence.cachedTokens = blockTokens * Math.min(cachedBlocks, Math.floor((inputTokens - 1) / blockTokens));
    sequence.unreadTokens = inputTokens - sequence.cachedTokens;
    sequence.state = 'reading';
    this.#waiting.delete(sequence);
    this.#reading.add(sequence);
    this.counters.inputTokens += inputTokens;
    this.counters.cachedTokens += sequence.cachedTokens;
    return true;
  }

  #endStep(read: readonly Sequence[], stepMs: number): void {
    const begun = read.filter((sequence) => this.#reading.delete(sequence));
    for (const sequence of begun) {
      sequence.state = 'writing';
      sequence.firstStep = this.#step;
      this.#writing.add(sequence);
      this.#contextTokens += sequence.inputTokens;
      this.#ending.getOrInsert(this.#step + sequence.outputTokens - 1, []).push(sequence);
    }

    const ended = this.#ending.get(this.#step) ?? [];
    this.#ending.delete(this.#step);
    this.#step += 1;
    this.#contextTokens += this.#writing.size;
    this.counters.outputTokens += this.#writing.size;

    this.#sinceProgressMs += stepMs;
    const isProgressDue = this.#sinceProgressMs >= this.#init.streamIntervalMs;
    if (isProgressDue) this.#sinceProgressMs = 0;
    for (const sequence of isProgressDue ? this.#writing : begun) {
      sequence.onProgress?.();
    }

    for (const sequence of ended.filter(({ state }) => state === 'writing')) {
      this.remove(sequence);
      sequence.onEnd();
    }
    this.#beginStep();
  }
}
