/** Calls a skill or a shared tool for a job: on the job's budget, with the requester as its listener, and on the record. */
import type { Agent } from '../../../../client/connection/index.ts';
import {
  Account,
  callServer,
  didsOf,
  identify,
  isInReach,
  requireServerOf,
  startSpan,
  type ToolServer,
  toText,
} from '../../../../client/internal.ts';
import { oneLine } from '../../../../protocol/models/fence.ts';
import type { Credential } from '../../../../protocol/privacy/index.ts';
import { errorTextOf } from '../../../jobs/job/index.ts';
import type { CallContext } from '../call-context.ts';

interface WantedCall {
  readonly id: string;
  readonly input: Readonly<Record<string, unknown>>;
  /** The number of a planned step, from 1. */
  readonly step?: number | undefined;
  readonly credential: Credential | undefined;
}

const machinesMax = 8;

/** Returns the result as text. @throws if the call has given none */
export async function callForJob(agent: Agent, wanted: WantedCall, context: CallContext): Promise<string> {
  const { id, step = 0 } = wanted;
  const head = { tool: oneLine(id, 300), ...(Number.isSafeInteger(step) && step >= 1 && { step: step - 1 }) };
  let machines: string[] = [];

  try {
    const server = await requireServerOf(agent, id);
    if (!isInReach(agent, server)) throw new Error('That tool belongs to another environment.');
    machines = await findMachines(agent, server);

    const text = await callOnAccount(agent, server, wanted, context);
    await context.onToolCall?.({ ...head, machines });
    return text;
  } catch (error) {
    if (!context.signal.aborted) {
      await context.onToolCall?.({ ...head, machines, error: oneLine(errorTextOf(error), 400) });
    }
    throw error;
  }
}

async function callOnAccount(agent: Agent, server: ToolServer, wanted: WantedCall, context: CallContext) {
  const { signal, listener, onDoing } = context;
  const left = Object.entries(context.left?.() ?? {}).filter(([, amount]) => Number.isFinite(amount));
  const account = new Account(agent, { budget: Object.fromEntries(left) });

  try {
    const result = await callServer(agent, server, wanted.id, wanted.input, {
      credential: wanted.credential,
      signal,
      traceparent: context.trace ?? startSpan(undefined).trace,
      terms: { account: account.address, origin: { listener } },
      onProgress: ({ message }) => void (message && onDoing?.(message)),
    });
    if (result.isError === true) throw new Error(toText(result));
    return toText(result);
  } finally {
    const usage = await account.close(signal.aborted ? 'left' : 'closed');
    const { calls = 0, tokens = 0, cost = 0 } = usage ?? {};
    if (calls + tokens + cost > 0) context.spend?.({ calls, tokens, cost });
  }
}

/** A node that identifies nobody leaves them unknown. */
async function findMachines(agent: Agent, server: ToolServer): Promise<string[]> {
  const agents = didsOf(server)
    .slice(0, machinesMax)
    .map((did) => ({ agent: did }));
  const identities = await identify(agent, agents).catch(() => []);
  return [...new Set(identities.flatMap(({ machine }) => (machine ? oneLine(machine, 64) : [])))];
}
