/** Makes the call for one input of a batch. */

import type { Agent } from '../../client/connection/index.ts';
import {
  type Account,
  type CallKeeping,
  encodeValue,
  type SkillContract,
  startSpan,
  type UntypedCaller,
} from '../../client/internal.ts';
import type { Did } from '../../protocol/brand.ts';
import { toLimitedId } from '../../protocol/calls/index.ts';
import { isErrorNamed } from '../../protocol/errors.ts';
import type { BatchOrder, StoredInput } from './stored-batch.ts';

/** The context that all calls of one batch share. */
export interface BatchCaller {
  readonly id: string;
  readonly owner: Did;
  readonly order: BatchOrder;
  readonly agent: Agent;
  readonly caller: UntypedCaller;
  readonly skill: SkillContract;
  readonly signal: AbortSignal;
}

interface InputCall extends StoredInput {
  readonly number: number;
  /** An earlier call has ended without success. */
  readonly isRetry: boolean;
  /** For a worker that keeps no calls. */
  readonly account: Account;
  readonly keeping: CallKeeping;
  /** Called when a stored call begins a long wait. */
  readonly onWaiting: () => void;
}

/** As for the steps of a workflow. */
const timeoutMsDefault = 600_000;

export const timeoutMsOf = (order: BatchOrder) => order.timeoutMs ?? timeoutMsDefault;

/** `output` is JSON text. The account is open to a stored call at once, because that may still run for a lost runner. */
export function callInput(
  batch: BatchCaller,
  { number, input, key, origin, isRetry, account, keeping, onWaiting }: InputCall,
) {
  const { id, owner, order, agent, caller, skill, signal } = batch;
  // The run's key keeps apart the batches that have had the same name.
  const { run = id, first = 1 } = order.shard ?? {};
  const name = `${run}/${agent.did.slice(-6)}/${origin?.number ?? first + number - 1}`;
  const keyed = skill.state && { key: key ?? name, idempotencyKey: name, onWaiting };
  const call = keyed && caller.idOf(skill, keyed.key, name);

  const accountId = call === undefined ? account.id : toLimitedId(call);
  if (call !== undefined) account.openAs(accountId);
  const traceparent = startSpan(undefined).trace;

  async function makeCall(): Promise<string> {
    if (call !== undefined && (isRetry || origin !== undefined)) await retryStoredCall(batch, call);

    const items: unknown[] = [];
    const init = {
      signal,
      traceparent,
      onRestart: () => items.splice(0),
      ...keyed,
      ...(order.timeoutMs !== undefined && { timeoutMs: order.timeoutMs }),
    };
    const output = await caller.call(skill, input, init, {
      timeoutMsDefault,
      account: { ...account.address, id: accountId },
      // The run's agent has the token of the node that runs it, which must not stand in for the owner.
      isAnonymous: true,
      inBatch: { id, owner },
      keeping,
      keepsAccount: account.address.isLimited === true,
      onItem: skill.stream ? (item: unknown) => items.push(item) : undefined,
    });
    return writeOutput(skill.stream ? items : output);
  }

  return { call, traceId: traceparent.split('-')[1], output: makeCall() };
}

export async function writeOutput(output: unknown): Promise<string> {
  const { value } = await encodeValue('The output', output);
  return JSON.stringify(value ?? null);
}

/** The stored call would only repeat its failure. A retry keeps its finished steps. */
async function retryStoredCall({ agent, caller, skill }: BatchCaller, call: string): Promise<void> {
  try {
    await agent.queue(caller.queueOf(skill)).retry(call);
  } catch (error) {
    // The call was never stored, still runs, or has succeeded.
    if (!isErrorNamed(error, 'no-such-task', 'wrong-task-state')) throw error;
  }
}
