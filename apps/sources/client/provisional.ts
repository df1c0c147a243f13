/**
 * A provisional result, for a person who waits. Once only suspect machines are missing, the operation runs a second time
 * without them. The first run continues, so a false alarm loses nothing.
 */
import type { Agent } from '../../../client/connection/index.ts';
import { watchIfSlow } from '../../../client/internal.ts';
import type { Gap, MeshCoverage } from '../../../protocol/sources/index.ts';
import type { SelectedSource } from './select-sources.ts';

export interface ProvisionalAccess {
  /**
   * Gets at most one result before the final result. The gaps of this early result name the machines that are still
   * awaited.
   */
  readonly onProvisional?: ((result: { readonly coverage: MeshCoverage }) => void) | undefined;
  /** Set in the first run. */
  readonly onOnlySuspects?: ((machines: ReadonlySet<string>) => void) | undefined;
  /** Set in the second run: the machines that it does not ask. */
  readonly suspects?: ReadonlySet<string> | undefined;
  readonly signal?: AbortSignal | undefined;
}

export const awaitedGap: Gap = {
  severity: 'failed',
  text: 'it does not answer yet, so this result is provisional.',
};

export async function runWithProvisional<Access extends ProvisionalAccess, Result>(
  access: Access,
  run: (access: Access) => Promise<Result>,
): Promise<Result> {
  const { onProvisional, signal } = access;
  if (onProvisional === undefined) return run(access);

  const ended = new AbortController();
  let hasSecondRun = false;
  async function runWithout(suspects: ReadonlySet<string>): Promise<void> {
    const own = AbortSignal.any([ended.signal, ...(signal ? [signal] : [])]);
    const result = await run({ ...access, suspects, signal: own, onProgress: undefined });
    const { coverage } = result as { coverage: MeshCoverage };
    // Show only an incomplete result as provisional. It would look complete if only private sources were left
    // out.
    if (!own.aborted && !coverage.isComplete) onProvisional!({ ...result, coverage });
  }
  function onOnlySuspects(suspects: ReadonlySet<string>): void {
    // The first run reports any error, which may also be gone once the suspects have answered.
    if (!hasSecondRun) void Promise.allSettled([runWithout(suspects)]);
    hasSecondRun = true;
  }
  return run({ ...access, onOnlySuspects }).finally(() => ended.abort());
}

/** Returns a function to call when a source is asked. That returns one to call when it has answered or failed. */
export function watchAwaited(
  agent: Agent,
  sources: readonly SelectedSource[],
  { onOnlySuspects }: ProvisionalAccess,
) {
  const suspects = new Set<SelectedSource>();
  let openCount = sources.length;

  function check(): void {
    if (openCount > 0 && suspects.size === openCount) {
      onOnlySuspects?.(new Set([...suspects].map(({ machine }) => machine)));
    }
  }

  return (source: SelectedSource): (() => void) | undefined => {
    if (onOnlySuspects === undefined) return undefined;
    const { address } = source;
    const did = 'skill' in address ? address.replicas[0]!.did : address.agent;
    const unwatch = watchIfSlow(
      agent,
      () => [did],
      ({ verdict }) => {
        suspects[verdict === 'alive' ? 'delete' : 'add'](source);
        check();
      },
    );

    return () => {
      unwatch();
      suspects.delete(source);
      openCount -= 1;
      check();
    };
  };
}
