/** Keeps `ampmesh status` true about model servers that had a problem when their agent started. */
import type { AgentSeat } from '../../host/agent-kind.ts';

const recheckMs = 15_000;

/** Repeats the checks until none finds a problem, and returns a function that ends this sooner. */
export function watchTrouble(
  checks: readonly (() => Promise<string | undefined>)[],
  onHealth: NonNullable<AgentSeat['onHealth']>,
): () => void {
  let timer: NodeJS.Timeout | undefined;
  let isStopped = false;
  async function check(): Promise<void> {
    const notice = (await Promise.all(checks.map((check) => check()))).find(Boolean);
    if (isStopped) return;
    onHealth({ notice });
    if (notice !== undefined) timer = setTimeout(check, recheckMs).unref();
  }
  void check();
  return () => {
    isStopped = true;
    clearTimeout(timer);
  };
}
