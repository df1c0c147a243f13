/**
 * The single entry point for tool calls from the model, its programs and other agents. It applies limits, approvals,
 * journaling and auditing.
 */

import type { BudgetAccount } from '../../../../client/internal.ts';
import { costRounding } from '../../../../protocol/budget/spending.ts';
import { utf8 } from '../../../../protocol/bytes.ts';
import { addSpending, errorTextOf, type Spending } from '../../../jobs/job/index.ts';
import type { Audit, AuditedCall } from '../call-context.ts';
import { digestJson, type Rows } from '../journal.ts';
import type { ToolApprovals } from './approvals.ts';
import type { AgentTool, ToolResult, ToolUse } from './tool.ts';

interface GuardComponents {
  readonly journal: Rows;
  readonly budget: BudgetAccount;
  readonly approvals: Pick<ToolApprovals, 'ask'>;
  readonly audit: Audit;
}

/** Calls one of `tools`. Every failure is returned as a result. It throws only when its call context is aborted. */
export type CallTool = (
  tools: readonly AgentTool[],
  call: { readonly name: string; readonly input: unknown },
  use: ToolUse,
) => Promise<ToolResult>;

type Ending = Pick<AuditedCall, 'outcome'> & Partial<AuditedCall> & { readonly result: ToolResult };

const unknownOutcome =
  'The outcome is unknown. The call may or may not have taken effect: check before you call again.';
const interrupted = `The agent was stopped during this call. ${unknownOutcome}`;

export function guardTools({ journal, budget, approvals, audit }: GuardComponents): CallTool {
  /** A borrower that was restarted asks again for a call that still runs here. */
  const running = new Map<string, Promise<unknown>>();

  const callOnce: CallTool = async (tools, { name, input }, use) => {
    const { callContext, key } = use;
    callContext.signal.throwIfAborted();
    const kept = journal.load<ToolResult | 'started'>(key);
    if (typeof kept === 'object') return kept;
    const tool = tools.find((agentTool) => agentTool.name === name);
    if (tool?.isWrite || tool?.needsApproval || tool?.price !== undefined) callContext.requireSpace?.();

    let ending: Ending;
    if (kept === 'started') {
      ending = failure('unknown', interrupted);
    } else if (tool === undefined) {
      const known = tools.map((agentTool) => agentTool.name).join(', ');
      ending = failure('refused', `There is no tool ${name} for you. There are: ${known}.`);
    } else {
      ending = await permit(tool, input, use).catch((error: unknown) =>
        failure('refused', errorTextOf(error)),
      );
    }

    const { result, ...facts } = ending;
    const sizes = { digest: digestJson(input), resultBytes: utf8(result.text).length };
    await audit({ kind: 'tool', name, tookMs: 0, cost: 0, ...sizes, ...facts }, callContext);
    if (facts.outcome !== 'done') callContext.signal.throwIfAborted();
    // Reading again is free and harmless, and results of reading can be large.
    if (tool?.isWrite || tool?.price !== undefined) journal.save(key, result);
    return result;
  };

  async function permit(tool: AgentTool, input: unknown, use: ToolUse): Promise<Ending> {
    if (typeof input !== 'object' || input === null || Array.isArray(input)) {
      throw new Error('The arguments must be one JSON object.');
    }
    if (hasRoundedInteger(input)) {
      throw new Error(
        'An integer in the arguments is too long to be exact. Pass it as a string, between quotes.',
      );
    }
    countCall(tool, use);
    const { price: cost = 0 } = tool;
    const { settle } = budget.reserve(use.callContext, { cost });
    let used: Spending | undefined;
    try {
      const word = tool.needsApproval === true ? await approvals.ask(tool.name, input, use) : undefined;
      if (word !== undefined && word.verdict !== 'approve') {
        return {
          ...failure('denied', `A person denied this call: ${word.reason ?? 'no reason given'}.`),
          approval: word.id,
        };
      }
      use.callContext.signal.throwIfAborted();
      if (cost > 0) used = { cost, calls: 0 };
      const startedAtMs = Date.now();
      return {
        ...(await run(tool, { ...input }, use)),
        tookMs: Date.now() - startedAtMs,
        cost,
        approval: word?.id,
      };
    } finally {
      settle(used);
    }
  }

  async function run(tool: AgentTool, input: Record<string, unknown>, use: ToolUse): Promise<Ending> {
    // A key begins with the requester, the work and the step.
    const effect = { step: use.key.split(' ')[2] ?? '', tool: tool.name, digest: digestJson(input) };
    if (tool.isWrite && (await use.callContext.announceEffect?.(effect)) === false) {
      return failure('unknown', `Another agent made this call before it left the job. ${unknownOutcome}`);
    }
    use.callContext.onDoing?.(tool.describeCall?.(input) ?? `calls ${tool.name}`);
    if (tool.isWrite) journal.save(use.key, 'started');
    try {
      const result = await tool.run(input, use);
      if (result.isUnknown === true) {
        return failure('unknown', `${result.text.replace(/\.$/, '')}. ${unknownOutcome}`);
      }
      return { outcome: result.isError === true ? 'failed' : 'done', result };
    } catch (error) {
      return use.callContext.signal.aborted
        ? failure('unknown', interrupted)
        : failure('failed', errorTextOf(error));
    }
  }

  function countCall({ limit, price = 0 }: AgentTool, { callContext, key }: ToolUse): void {
    if (limit === undefined || journal.load(`${key} counted`) === true) return;
    const row = `${callContext.id} limit ${limit.name}`;
    const used = addSpending(journal.load(row) ?? {}, { calls: 1, cost: price });
    const over = (['calls', 'cost'] as const).find(
      (kind) => used[kind]! > (limit[kind] ?? Infinity) + costRounding,
    );
    if (over !== undefined) throw new Error(`The budget of this tool is used up (${over}: ${limit[over]}).`);
    journal.save(row, used);
    journal.save(`${key} counted`, true);
  }

  return async (tools, call, use) => {
    const mine = Promise.allSettled([running.get(use.key)]).then(() => callOnce(tools, call, use));
    running.set(use.key, mine);
    try {
      return await mine;
    } finally {
      if (running.get(use.key) === mine) running.delete(use.key);
    }
  };
}

function failure(outcome: AuditedCall['outcome'], text: string): Ending {
  return { outcome, result: { text, isError: true } };
}

/** Providers' SDKs parse arguments with `JSON.parse`, which changes the last digits of a 19-digit id. */
function hasRoundedInteger(value: unknown): boolean {
  if (typeof value === 'object' && value !== null) return Object.values(value).some(hasRoundedInteger);
  return Number.isInteger(value) && !Number.isSafeInteger(value);
}
