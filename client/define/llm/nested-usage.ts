/** Keeps a requester's usage honest when a handler passes work on. */
import { readAccount } from '../../../protocol/thinking.ts';
import { type Agent, makeId } from '../../connection/index.ts';
import { sendReport, type Thought, think } from '../../thinking/index.ts';
import { type CallContext, readContext } from '../call-context.ts';

/** One report is enough for a handler that adds thousands of tasks. */
const reports = new WeakMap<CallContext, Promise<unknown>>();

/** Lists the running handler's agent as one whose spending is unknown. */
export function reportUnknown(agent: Agent, context = readContext()): Promise<unknown> | undefined {
  const account = readAccount(context?.tracestate);
  if (context === undefined || account === undefined) return undefined;

  if (!reports.has(context)) {
    const report = { step: 'end', thought: makeId(), name: agent.name, isUnknown: true } as const;
    reports.set(context, sendReport(agent, account, report));
  }
  return reports.get(context);
}

/** Lists these workers as unknown, unless they report. */
export async function reportHired(
  agent: Agent,
  tracestate: string | undefined,
  workers: readonly { readonly name: string }[],
): Promise<void> {
  const account = readAccount(tracestate);
  if (account === undefined) return;

  await Promise.all(workers.map(({ name }) => sendReport(agent, account, { step: 'hired', name })));
}

/** Like `think`, for the account of the running handler, if there is one. */
export function thinkInHandler<Value>(
  agent: Agent,
  run: (thought: Thought) => Promise<Value>,
): Promise<Value> {
  const { tracestate, signal = new AbortController().signal } = readContext() ?? {};
  return think(agent, { account: readAccount(tracestate), signal }, run);
}
