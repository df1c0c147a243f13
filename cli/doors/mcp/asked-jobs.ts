/** The jobs that an assistant asked for. They go on after the tool call, and their answers are kept. */
import { type AgentStore, reasonOf } from '../../../client/connection/index.ts';
import { newTaskId } from '../../../client/work/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { oneLine } from '../../../protocol/fence.ts';
import type { FileReference } from '../../../protocol/messages.ts';
import { askForCaller, type CallerAnswer } from '../ask-for-caller.ts';
import type { Delegate } from '../delegate.ts';
import { openRows } from '../rows.ts';

export interface AskedJob {
  readonly id: string;
  readonly question: string;
  readonly files: readonly FileReference[];
  /** Integer Unix ms. */
  readonly at: number;
  /** Its timeline; other agents wrote it. */
  readonly steps: readonly string[];
  readonly state: 'running' | 'failed' | 'cancelled' | CallerAnswer['end'];
  readonly answer?: CallerAnswer;
  readonly failure?: string;
  /** Whether the assistant has seen how it ended. */
  readonly isShown: boolean;
}

/** Judgement. */
const runningMax = 16;
const stepsMax = 200;

export type AskedJobs = ReturnType<typeof openAskedJobs>;

export function openAskedJobs(store: AgentStore, delegate: Delegate, onChange: (job: AskedJob) => void) {
  const rows = openRows<AskedJob>(store, 'mcp-jobs', (job) => job.state !== 'running');
  const running = new Map<string, AbortController>();

  function find(id: string): AskedJob {
    const job = rows.get(id);
    if (job === undefined) throw new AmpError('AMP-2202', 'You asked for no job of this id.');
    return job;
  }

  function change(id: string, more: Partial<AskedJob>): void {
    if (!running.has(id)) return;
    rows.put({ ...find(id), ...more });
    if (more.state !== undefined) running.delete(id);
    onChange(find(id));
  }

  function run({ id, question, files, at }: AskedJob): void {
    const { signal } = running.set(id, new AbortController()).get(id)!;
    const onStep = (step: string): void => {
      const line = `${((Date.now() - at) / 1_000).toFixed(1)} s  ${oneLine(step, 300)}`;
      change(id, { steps: [...(rows.get(id)?.steps ?? []), line].slice(-stepsMax) });
    };
    delegate.meanwhile(async (agent) => {
      const end = await askForCaller(agent, { question, files, signal, onStep }).then(
        (answer) => ({ state: answer.end, answer }),
        (error: unknown) => ({ state: 'failed' as const, failure: reasonOf(error) }),
      );
      change(id, signal.aborted ? { ...end, state: 'cancelled' } : end);
    });
  }

  for (const job of rows.list())
    if (job.state === 'running')
      rows.put({
        ...job,
        state: 'failed',
        failure: 'The assistant was closed before the job ended. Ask again.',
      });

  return {
    find,
    list: rows.list,
    isAnyRunning: () => running.size > 0,
    start(question: string, files: readonly FileReference[]): string {
      if (running.size >= runningMax)
        throw new AmpError('AMP-2203', `${runningMax} jobs of yours are running.`);
      const id = newTaskId();
      rows.put({ id, question, files, at: Date.now(), steps: [], state: 'running', isShown: false });
      run(find(id));
      return id;
    },
    cancel: (id: string) => running.get(id)?.abort(),
    markShown: (id: string) => rows.put({ ...find(id), isShown: true }),
    close: () => running.clear(),
  };
}
