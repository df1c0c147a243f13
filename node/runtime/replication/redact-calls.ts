/** Asks the keepers to remove an erased claim from the histories of calls. */
import type { Clock } from '../../../protocol/ports.ts';
import type { LocalAgent } from '../presence/index.ts';
import type { KeeperService } from './keeper-service.ts';

export interface CallRemains {
  readonly runningCalls?: readonly string[];
  readonly historyProblem?: string;
}

/** The agent waits for the report, also while the keepers have no majority. The work goes on after it. */
const reportMs = 10_000;
const callsNamedMax = 200;

export function redactCalls(
  keepers: KeeperService,
  clock: Clock,
  agent: LocalAgent,
  claim: { readonly space: string; readonly entity: string },
): Promise<CallRemains> {
  const running = new Set<string>();

  /** Returns the problem, if there is one. */
  async function readPages(): Promise<string | undefined> {
    let after: string | undefined;
    do {
      const { items = [], next, refusal } = await keepers.askAsOperator(agent, 'redact', { ...claim, after });
      if (refusal !== undefined) return refusal.message;
      for (const id of items) running.add(String(id));
      after = next;
    } while (after !== undefined);
    return running.size > callsNamedMax ? `${running.size} running calls have the text.` : undefined;
  }

  const late = new Promise<string>((resolve) => {
    clock.setTimer(clock.nowMs() + reportMs, () => resolve('The keepers have not finished in time.'));
  });
  return Promise.race([readPages(), late]).then((historyProblem) => ({
    ...(running.size > 0 && { runningCalls: [...running].slice(0, callsNamedMax) }),
    ...(historyProblem !== undefined && { historyProblem }),
  }));
}
