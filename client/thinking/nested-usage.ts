/** Keeps a requester's usage honest when a handler passes work on. */
import type { AccountAddress } from '../../protocol/calls/index.ts';
import { type Agent, makeId } from '../connection/index.ts';
import { readWorkScope, type WorkLife } from '../scope/index.ts';
import { sendReport } from './send-report.ts';

/** One report is enough for a handler that adds thousands of tasks. */
const reports = new WeakMap<WorkLife, Promise<unknown>>();

/** Reports that the spending of the running handler's agent is unknown. */
export function reportUnknown(agent: Agent, scope = readWorkScope()): Promise<unknown> | undefined {
  const account = scope?.terms?.account;
  if (scope === undefined || account === undefined) return undefined;

  if (!reports.has(scope.life)) {
    const report = { step: 'end', thought: makeId(), name: agent.name, isUnknown: true } as const;
    reports.set(scope.life, sendReport(agent, account, report));
  }
  return reports.get(scope.life);
}

/** Lists a worker that was lost during a call, because the reports of its nested work may be lost too. */
export function reportLost(
  agent: Agent,
  account: AccountAddress | undefined,
  name: string,
): Promise<unknown> | undefined {
  return account && sendReport(agent, account, { step: 'end', thought: makeId(), name, isUnknown: true });
}

/** Lists these workers as unknown, unless they report. */
export async function reportHired(
  agent: Agent,
  account: AccountAddress | undefined,
  workers: readonly { readonly name: string }[],
): Promise<void> {
  if (account === undefined) return;

  await Promise.all(workers.map(({ name }) => sendReport(agent, account, { step: 'hired', name })));
}
