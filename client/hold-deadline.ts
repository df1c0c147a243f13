/** Makes a deadline hold while the agent's own node is away. `python/ampmesh/connection/liveness.py` does the same. */
import { AmpError } from '../protocol/errors.ts';

interface NodeLink {
  readonly isUp?: boolean;
  askNode(message: { readonly type: string } & Record<string, unknown>): Promise<unknown>;
}

export interface DeadlineInit {
  /** The subject of the error's sentence. */
  readonly what: string;
  /** Unix ms. */
  readonly endsAt: number;
  /** The error's `facts.outcome`. @default 'unknown' */
  readonly outcome?: 'not-started' | 'unknown';
  /** A controller to abort with the error when the deadline passes. */
  readonly late?: AbortController;
}

/** After the deadline, a connected node that does not answer within this time is frozen or cut off. */
const answerMs = 2_000;
const timerMsMax = 2 ** 31 - 1;

/**
 * Settles as `work` does, which must end at its deadline while the node answers.
 * @throws AmpError AMP-1505 with `facts.kind` `node-unreachable` if the node is away at or after the deadline
 */
export function holdDeadline<Value>(
  agent: NodeLink,
  init: DeadlineInit,
  work: Promise<Value>,
): Promise<Value> {
  const leftMs = init.endsAt - Date.now();
  const fitsTimer = leftMs < timerMsMax;
  if (!fitsTimer) return work;

  return new Promise((resolve, reject) => {
    let isOver = false;
    let timer = setTimeout(check, Math.max(0, leftMs));

    function check(): void {
      if (agent.isUp === false) return fail();

      timer = setTimeout(fail, answerMs);
      // A refusal is an answer too.
      agent.askNode({ type: 'query', what: 'agents', filter: { agents: [] } }).then(checkAgain, checkAgain);
    }

    function checkAgain(): void {
      clearTimeout(timer);
      if (!isOver) timer = setTimeout(check, answerMs);
    }

    function fail(): void {
      if (isOver) return;
      isOver = true;
      clearTimeout(timer);
      const error = describeUnreachable(init);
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
