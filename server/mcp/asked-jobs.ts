/** The jobs that an assistant has started. They continue after the tool call returns, and their answers are stored. */
import type { RunnerEvent } from '../../apps/jobs/ask/index.ts';
import { makeId, reasonOf } from '../../client/connection/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { oneLine } from '../../protocol/models/fence.ts';
import { askForCaller, type CallerAnswer, type CallerQuestion } from '../callers/ask-for-caller.ts';
import { openIntegrationRows } from '../callers/caller-records.ts';
import type { Delegate, IntegrationCaller } from '../callers/delegate.ts';

export interface AssistantJob {
  readonly id: string;
  /** The detached job that runs now, which changes with a fallback. @default `id` */
  readonly job?: string;
  readonly question: string;
  /** Integer Unix ms. */
  readonly at: number;
  /** The job's timeline. It is untrusted text from other agents. */
  readonly steps: readonly string[];
  readonly state: 'running' | 'failed' | 'cancelled' | CallerAnswer['end'];
  readonly answer?: CallerAnswer;
  readonly failure?: string;
  /** Whether the assistant has seen how it ended. */
  readonly isShown: boolean;
}

/** The maximum number of running jobs per assistant. */
const runningMax = 16;
const stepsMax = 200;
const draftCharsMax = 300;

/** A question as its job stores it. */
export const shortenQuestion = (query: string) => oneLine(query, 200);

export function openAskedJobs(
  { store, onProblem }: IntegrationCaller,
  delegate: Delegate,
  onChange: (job: AssistantJob) => void,
  onProgress: (job: string, line: string) => void,
) {
  const rows = openIntegrationRows<AssistantJob>(store, 'mcp-jobs', (job) => job.state !== 'running');
  const running = new Map<string, AbortController>();

  function find(id: string): AssistantJob {
    const job = rows.get(id);
    if (job === undefined) throw new AmpError('AMP-2202', 'You have no job with this id.');
    return job;
  }

  function change(id: string, more: Partial<AssistantJob>): void {
    if (!running.has(id)) return;
    rows.put({ ...find(id), ...more });
    if (more.state !== undefined) running.delete(id);
    onChange(find(id));
  }

  function run({ id, at, job = id }: AssistantJob, question?: CallerQuestion): void {
    const { signal } = running.set(id, new AbortController()).get(id)!;
    const onStep = (event: RunnerEvent): void => {
      const line = `${((event.at - at) / 1_000).toFixed(1)} s  ${oneLine(event.text, 300)}`;
      const stored = event.type === 'stored' && { job: event.job };
      const steps = rows.get(id)?.steps ?? [];
      // After a restart the job's steps are replayed, so skip duplicates.
      if (!steps.includes(line)) change(id, { ...stored, steps: [...steps, line].slice(-stepsMax) });
    };
    let draft = '';
    function onText(piece: string): void {
      draft += piece;
      // A client shows only the latest message, so each has the end of the draft.
      onProgress(id, `Writing: ${draft.slice(-draftCharsMax).toWellFormed()}`);
    }
    function onTextReset(): void {
      draft = '';
      onProgress(id, 'The draft is being replaced');
    }
    const onActivity = (line: string) => onProgress(id, line);
    askForCaller(delegate, { id: job, question, signal, onProgress: onStep, onText, onTextReset, onActivity })
      .then(
        (answer) => ({ state: answer.end, answer }),
        (error: unknown) => ({ state: 'failed' as const, failure: reasonOf(error) }),
      )
      .then((end) => change(id, signal.aborted ? { ...end, state: 'cancelled' } : end))
      .catch(onProblem);
  }

  for (const job of rows.list()) if (job.state === 'running') run(job);

  return {
    find,
    list: rows.list,
    listRunning: () => [...running.keys()].map(find),
    isAnyRunning: () => running.size > 0,
    /** With `after`, the question continues that job's conversation. */
    start(asked: CallerQuestion, after?: string): string {
      const earlier = after === undefined ? undefined : find(after).answer?.next;
      if (after !== undefined && earlier === undefined) {
        throw new AmpError('AMP-2201', 'That job has no answer to continue from.');
      }
      if (running.size >= runningMax) {
        throw new AmpError('AMP-2203', `You already have ${runningMax} running jobs, which is the limit.`);
      }
      const id = makeId();
      rows.put({
        id,
        question: shortenQuestion(asked.query),
        at: Date.now(),
        steps: [],
        state: 'running',
        isShown: false,
      });
      run(find(id), { ...asked, ...earlier, files: [...(earlier?.files ?? []), ...asked.files] });
      return id;
    },
    cancel: (id: string) => running.get(id)?.abort(),
    markShown: (id: string) => rows.put({ ...find(id), isShown: true }),
    close: () => running.clear(),
  };
}
