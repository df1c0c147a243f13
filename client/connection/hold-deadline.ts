/** Makes a deadline hold while the agent's own node is away. `python/ampmesh/liveness.py` does the same. */
import { AmpError } from '../../protocol/errors.ts';
import type { Agent } from './agent-types.ts';
import { within } from './wait.ts';

export interface DeadlineInit {
  /** The subject of the error's sentence. */
  readonly what: string;
  /** Unix ms. */
  readonly endsAt: number;
  /** The error's `facts.outcome`. @default 'unknown' */
  readonly outcome?: 'not-started' | 'unknown';
  /** It is aborted with the error. */
  readonly late?: AbortController;
}

/** After the deadline, a connected node that does not answer within this time is frozen or cut off. */
const answerMs = 2_000;
const timerMsMax = 2 ** 31 - 1;

/**
 * Settles as `work` does, which must end at its deadline while the node answers.
 * @throws AmpError AMP-1505 with `facts.kind` `node-unreachable` if the node is away at or after the deadline
 */
export function holdDeadline<Value>(agent: Agent, init: DeadlineInit, work: Promise<Value>): Promise<Value> {
  const leftMs = init.endsAt - Date.now();
  if (!(leftMs < timerMsMax)) return work;

  return new Promise((resolve, reject) => {
    let isOver = false;
    let timer = setTimeout(check, Math.max(0, leftMs));

    async function check(): Promise<void> {
      const isAnswered =
        agent.isUp && (await within(Promise.allSettled([agent.listAgents([agent.did])]), answerMs));
      if (isOver) return;
      if (isAnswered) timer = setTimeout(check, answerMs);
      else fail(describeUnreachable(init));
    }

    function fail(error: AmpError): void {
      reject(error);
      init.late?.abort(error);
    }

    void work.then(resolve, reject).then(() => {
      isOver = true;
      clearTimeout(timer);
    });
  });
}

function describeUnreachable({ what, outcome = 'unknown' }: DeadlineInit): AmpError {
  return new AmpError(
    'AMP-1505',
    `${what} did not ${outcome === 'unknown' ? 'finish' : 'start'} in time, because this agent's own node is unreachable.`,
    { outcome, kind: 'node-unreachable' },
    undefined,
    'Check the node with `ampmesh status`.',
  );
}
