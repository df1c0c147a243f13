/** Passes a handler's chain on to the events that it causes. `python/ampmesh/define/chains.py` does the same. */
import {
  beginChain,
  type Chain,
  extendChain,
  formatChain,
  parseChain,
} from '../../../protocol/calls/index.ts';
import type { TaskChains } from '../../queue/index.ts';
import { endScope, neverAborted } from '../../scope/index.ts';
import { openScope, readScope, runInScope, type Scope } from '../handlers/handler-scope.ts';
import type { GraphClaim } from '../types.ts';

/** A call or a task with such a delay is scheduled work, such as a job that submits itself each minute. */
const scheduledMs = 1_000;

const claimChains = new WeakMap<GraphClaim, unknown>();
let submittedCount = 0;

/** The text for an event that a handler causes. Outside a chain there is none, and the event begins one. */
export function describeNextEvent(scope: Scope | undefined, agent: string): string | undefined {
  const chain = scope?.terms?.chain;
  return chain && formatChain(extendChain(chain, agent));
}

/** @param id identifies the event, in case it carries no chain */
export const chainOfEvent = (carried: unknown, id: string): Chain => parseChain(carried) ?? beginChain(id);

/** Programs do not see the field, so it is kept beside the claim. */
export function noteClaimChain(claim: GraphClaim, carried: unknown): GraphClaim {
  if (carried !== undefined) claimChains.set(claim, carried);
  return claim;
}

export const chainOfClaim = (claim: GraphClaim): Chain => chainOfEvent(claimChains.get(claim), claim.id);

/** An awaited call stays in its caller's chain. A submitted one is an event. */
export function chainOfCall(
  scope: Scope | undefined,
  agent: string,
  { isSubmitted, delayMs = 0 }: { isSubmitted?: boolean | undefined; delayMs?: number | undefined },
): Chain | undefined {
  const chain = scope?.terms?.chain;
  if (!isSubmitted) return chain;
  if (scope === undefined) return undefined;
  if (chain !== undefined && delayMs < scheduledMs) return extendChain(chain, agent);

  // The worker cannot tell a submitted call from an awaited one, so the sender begins the chain.
  return beginChain(`${scope.traceparent} ${++submittedCount}`);
}

/** A task of a queue is an event. Its worker gets a scope that holds only the chain. */
export function openTaskChains(agent: string): TaskChains {
  return {
    describeNext: (delayMs = 0) =>
      delayMs < scheduledMs ? describeNextEvent(readScope(), agent) : undefined,
    async run(queue, { id, chain }, work) {
      // A handler that serves a queue keeps its own deadline and account.
      if (readScope() !== undefined) return work();

      const terms = { chain: chainOfEvent(chain, `${queue} ${id}`) };
      const scope = openScope({ signal: neverAborted(), traceparent: undefined, terms });
      try {
        return await runInScope(scope, work);
      } finally {
        endScope(scope, false);
      }
    },
  };
}
