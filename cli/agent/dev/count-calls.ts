/** Counts how the calls of a deployed replica end, and protects the callers of a version on trial. `python/ampmesh/trial.py` does the same. */
import { CallRefusal, ReportedError } from '../../../client/calls/index.ts';
import { type AgentDefinition, setRunInterceptor } from '../../../client/define/index.ts';
import type { CallCounts } from './host-protocol.ts';

type Skill = NonNullable<AgentDefinition['skills']>[number]['skill'];

type Bounds = { readonly signal: AbortSignal; readonly deadlineAt?: number | undefined };

const reportMs = 200;

/** Whether an error is the replica's fault. A refusal, a person's denial and a declared error are not. */
function isFailure(error: unknown, { errors = [] }: Skill): boolean {
  if (error instanceof ReportedError)
    return error.name !== 'Denied' && !errors.some(({ name }) => name === error.name);
  return !(error instanceof CallRefusal || errors.some((declared) => error instanceof declared));
}

export function countCalls(isOnTrial: () => boolean, report: (counts: CallCounts) => void): void {
  const counts: { -readonly [Field in keyof CallCounts]: CallCounts[Field] } = {
    open: 0,
    done: 0,
    failed: 0,
  };
  let isDue = false;
  function count(end: 'done' | 'failed' | undefined, opened: number): void {
    if (end !== undefined) counts[end] += 1;
    counts.open += opened;
    if (isDue) return;
    isDue = true;
    setTimeout(() => {
      isDue = false;
      report(counts);
    }, reportMs);
  }

  async function watch(
    skill: Skill,
    { signal, deadlineAt = Infinity }: Bounds,
    handle: () => unknown,
  ): Promise<unknown> {
    signal.throwIfAborted();
    // A handler may ignore its signal, and never end. The caller cancels it at about the deadline.
    const onAbort = () => count(Date.now() + reportMs >= deadlineAt ? 'failed' : undefined, -1);
    signal.addEventListener('abort', onAbort);
    count(undefined, 1);
    let end: 'done' | 'failed' | undefined = 'done';
    try {
      return await handle();
    } catch (error) {
      end = isFailure(error, skill) ? 'failed' : error instanceof CallRefusal ? undefined : 'done';
      if (end === 'failed') counts.problem = `${skill.name}: ${error}`;
      throw error;
    } finally {
      signal.removeEventListener('abort', onAbort);
      if (!signal.aborted) count(end, -1);
    }
  }

  setRunInterceptor((skill, request, run) =>
    watch(skill, request, run).catch((error: unknown) => {
      // The caller repeats such a call on another replica.
      const mayRepeat =
        request.isCall && isOnTrial() && (skill.idempotent ?? skill.readOnly) && isFailure(error, skill);
      throw mayRepeat ? new CallRefusal('unknown', `its version on trial failed: ${error}`) : error;
    }),
  );
}
