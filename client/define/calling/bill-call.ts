/** Gives a call with a `budget` or `onUsage` an account of its own. */

import { AmpError } from '../../../protocol/errors.ts';
import { factsOf } from '../../../protocol/fields-of.ts';
import { nothingSpent, type Usage } from '../../../protocol/models/thinking.ts';
import { type CallRequest, startSpan } from '../../calls/index.ts';
import type { Agent } from '../../connection/index.ts';
import { awaitListener } from '../handlers/await-listener.ts';
import type { CallOptions, CallOutput } from '../keyed/call-by-key.ts';
import { openAccount } from '../llm/open-account.ts';
import type { Route, Stage } from './call-route.ts';

/** A durable run records the call between the two stages. Its replay opens no account, and reports the recorded bill. */
export function createBillStages(
  agent: Agent,
  { budget, onUsage, signal: given }: CallOptions,
): Record<'reportBill' | 'chargeAccount', Stage> {
  let usage: Usage | undefined;

  async function chargeAccount(
    request: CallRequest,
    options: CallOptions,
    route: Route,
  ): Promise<CallOutput> {
    const { terms, signal, traceparent = startSpan(undefined, request.traceId).trace } = request;
    const openedAccount = await openAccount(agent, {
      outer: terms?.account,
      budget,
      signal,
      within: options.within,
      ledger: options.ledger,
    });
    // The keepers hold a call with a key, and a workflow's next runner has the same DID. Any other call ends with this
    // attempt, and may have gone on spending.
    const isLasting = (options.key ?? options.ledger) !== undefined;
    if (!isLasting && (options.within?.journal.init.task.attempt ?? 1) > 1) {
      openedAccount.account.addUnknown(agent.name);
    }

    const run = async () => {
      const account = isLasting
        ? await openedAccount.findLastingAddress(true)
        : openedAccount.account.address;
      return route(
        { ...request, traceparent, terms: { ...terms, account } },
        { ...options, keepsAccount: !!budget },
      );
    };
    const [end] = await Promise.allSettled([run()]);
    usage = (await openedAccount.close()) ?? { ...nothingSpent, unknown: [] };

    // A durable run records the bill with the outcome.
    if (end.status === 'fulfilled') return { ...end.value, usage };
    if (end.reason instanceof AmpError && end.reason !== signal?.reason) {
      Object.assign(
        end.reason.facts,
        { usage },
        openedAccount.account.hasRefused && openedAccount.account.isUsedUp && { isOwnBudget: true },
      );
    }
    throw end.reason;
  }

  async function reportBill(request: CallRequest, options: CallOptions, route: Route): Promise<CallOutput> {
    const [end] = await Promise.allSettled([route(request, options)]);
    const recorded =
      end.status === 'fulfilled' ? end.value.usage : (factsOf(end.reason).usage as Usage | undefined);
    await awaitListener(onUsage?.(usage ?? recorded ?? { ...nothingSpent, unknown: [agent.name] }), given);

    if (end.status === 'rejected') throw end.reason;
    return end.value;
  }

  return { reportBill, chargeAccount };
}
