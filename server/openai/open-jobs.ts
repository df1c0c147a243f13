/**
 * The jobs of one caller. Clients repeat a request after a timeout or an error status, and most send no idempotency key.
 * An equal request therefore attaches to the first one's job, until somebody has received its answer.
 */
import { EventEmitter } from 'node:events';
import type { AskInit } from '../../apps/jobs/job/index.ts';
import { AmpError, isErrorNamed } from '../../protocol/errors.ts';
import type { CallerAnswer } from '../callers/ask-for-caller.ts';

export type JobListeners = { [Name in 'onText' | 'onTextReset' | 'onActivity']: NonNullable<AskInit[Name]> };

interface Attachment {
  /** Identifies equal requests. */
  readonly key: string;
  /** A stream gets its status at once, so no client repeats it. */
  readonly isStream: boolean;
  /** Aborts when the client disconnects. */
  readonly closed: AbortSignal;
  readonly listeners: JobListeners;
}

type Run = (job: JobListeners & { readonly signal: AbortSignal }) => Promise<CallerAnswer>;

/** Per token, as for A2A. */
const runningMax = 64;
const endedMax = 256;
/** How long a job waits for a retry after its client has gone. OpenAI's clients pause for at most 8 s. */
const abandonMs = 30_000;
/** How long a failure or an undelivered answer is kept. LangChain's six retries take up to 126 s. */
const keepMs = 150_000;

export function openChatJobs() {
  const running = new Map<string, ReturnType<typeof start>>();
  const ended = new Map<string, { readonly answer: Promise<CallerAnswer>; readonly atMs: number }>();

  function start({ key, isStream }: Attachment, run: Run) {
    if (running.size >= runningMax) {
      throw new AmpError(
        'AMP-2203',
        `This token already has ${runningMax} running jobs, which is the limit.`,
      );
    }
    const events = new EventEmitter().setMaxListeners(0);
    const stop = new AbortController();
    const state = { text: '', clientCount: 0, abandon: undefined as NodeJS.Timeout | undefined };
    const answer = run({
      signal: stop.signal,
      onActivity: (line) => events.emit('onActivity', line),
      onText(piece) {
        state.text += piece;
        events.emit('onText', piece);
      },
      onTextReset() {
        state.text = '';
        events.emit('onTextReset');
      },
    }).finally(() => {
      clearTimeout(state.abandon);
      if (running.get(key)?.answer === answer) running.delete(key);
      if (!isStream) ended.set(key, { answer, atMs: Date.now() });
    });
    return { answer, events, stop, state };
  }

  async function attach(request: Attachment, run: Run): Promise<CallerAnswer> {
    const { key, isStream, closed, listeners } = request;
    for (const [old, { atMs }] of ended) {
      if (atMs + keepMs < Date.now() || ended.size > endedMax) ended.delete(old);
    }
    const answer = await (ended.get(key)?.answer ?? follow()).catch((error: unknown) => {
      // No team has worked, and the user may have started an agent before asking again.
      if (isErrorNamed(error, 'nobody-offered')) ended.delete(key);
      throw error;
    });
    // Asking again after an answer is a wish for a new one.
    if (!closed.aborted) ended.delete(key);
    return answer;

    function follow(): Promise<CallerAnswer> {
      const job = running.get(key) ?? start(request, run);
      const { events, stop, state } = running.set(key, job).get(key)!;
      clearTimeout(state.abandon);
      state.clientCount += 1;
      if (state.text !== '') listeners.onText(state.text);
      for (const [name, listener] of Object.entries(listeners)) events.on(name, listener);
      closed.addEventListener('abort', () => {
        for (const [name, listener] of Object.entries(listeners)) events.off(name, listener);
        state.clientCount -= 1;
        if (state.clientCount > 0 || running.get(key) !== job) return;
        if (isStream) running.delete(key);
        state.abandon = setTimeout(() => stop.abort(), isStream ? 0 : abandonMs).unref();
      });
      return job.answer;
    }
  }

  return { attach, isBusy: () => running.size > 0 };
}
