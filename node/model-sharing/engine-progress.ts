/**
 * Follows the work of a vLLM or SGLang server by its gauges. Each step of such an engine gives every running call a token.
 * So its count of tokens shows what a stream would show: about how much a call has written, and that the server is alive.
 */
import { describeSilence, silenceMs } from './upstream.ts';

/** One step of a slower server could look like silence. */
const tokensPerSecondMin = 5;
/** Gauges are read only while the node has calls at the server, so an older reading is from before a pause. */
const readingAgeMsMax = 5_000;

export interface EngineWork {
  readonly running: number;
  readonly waiting: number;
  /** The share of the KV cache that running calls hold. */
  readonly usage: number;
  /** The output tokens since the server's start, if it counts them at each step. */
  readonly written?: number | undefined;
}

/** A call whose reply is not streamed. */
export interface WatchedCall {
  /** It also aborts if the gauges stand still, or cannot be read, for as long as a stream may be silent. */
  readonly signal: AbortSignal;
  /** About the number of tokens that the server has written for the call. */
  countWritten(): number;
}

export class EngineProgress {
  #last: { readonly load: EngineWork; readonly atMs: number } | undefined;
  /** The tokens that one endless call would have had at the last reading. */
  #tokens = 0;
  /** For each call. */
  #tokensPerMs = 0;
  #isReadable = false;
  #movedAtMs = 0;

  /** Whether the gauges show the server's progress well enough that a new call needs no streamed reply. */
  get isKnown(): boolean {
    return this.#isReadable && this.#tokensPerMs * 1_000 >= tokensPerSecondMin;
  }

  /** @param load `undefined` if the reading has failed */
  note(load: EngineWork | undefined): void {
    this.#isReadable = load?.written !== undefined;
    if (load?.written === undefined) return;

    const nowMs = Date.now();
    const { load: last = load, atMs = nowMs } = this.#last ?? {};
    const added = load.written - last.written!;
    const elapsedMs = nowMs - atMs;
    const wasBusy = countCalls(last) > 0 && elapsedMs > 0 && elapsedMs <= readingAgeMsMax;
    // A restart resets the count.
    const isMeasured = wasBusy && added >= 0;
    const tokens = added / Math.max(countCalls(last), countCalls(load));

    this.#tokens = isMeasured ? this.#tokens + tokens : this.#readTokens();
    if (isMeasured && countCalls(load) > 0) this.#tokensPerMs = tokens / elapsedMs;
    // While the server reads a long prompt, only its cache grows.
    if (added !== 0 || load.usage !== last.usage) this.#movedAtMs = nowMs;
    this.#last = { load, atMs: nowMs };
  }

  /** Watches a call that starts now. `signal` must abort when the call ends. */
  watch(signal: AbortSignal): WatchedCall {
    signal.throwIfAborted();
    const startTokens = this.#readTokens();
    const ended = new AbortController();

    const checkSilence = () => {
      const leftMs = this.#movedAtMs + silenceMs - Date.now();
      if (leftMs > 0) timer = setTimeout(checkSilence, leftMs);
      else ended.abort(describeSilence(silenceMs));
    };
    let timer = setTimeout(checkSilence, silenceMs);
    signal.addEventListener('abort', () => {
      clearTimeout(timer);
      ended.abort(signal.reason);
    });

    return { signal: ended.signal, countWritten: () => Math.max(0, this.#readTokens() - startTokens) };
  }

  #readTokens(): number {
    return this.#tokens + (this.#last === undefined ? 0 : this.#tokensPerMs * (Date.now() - this.#last.atMs));
  }
}

/** The gauges do not say which calls wait, so all share the tokens. */
const countCalls = ({ running, waiting }: EngineWork) => running + waiting;
