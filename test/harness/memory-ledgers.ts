/** The keepers' ledgers without the keepers. */

import type { QueueLink } from '../../client/queue/index.ts';
import type { SendSliceRequest } from '../../protocol/budget/slice-holder.ts';
import { type HolderState, leaseIn, newHolder } from '../../protocol/budget/slices.ts';
import type { Tally } from '../../protocol/budget/tally.ts';
import { compareText } from '../../protocol/bytes.ts';
import { AmpError } from '../../protocol/errors.ts';
import { runAboutSpending } from '../../protocol/queue/ledgers.ts';
import type { QueueAnswer, QueueCall } from '../../protocol/queue/queue-call.ts';
import type { QueueWith } from '../../protocol/queue/requests.ts';
import { readQueueRequest } from '../../protocol/queue/requests.ts';
import type { LeaderRows } from '../../protocol/raft/index.ts';

export function openMemoryLedger() {
  const tally: Tally = { spent: {}, holds: {} };
  const holders = new Map<string, HolderState>();

  function connect(holder: string): SendSliceRequest {
    return async (request) => {
      const slice = leaseIn(tally, holder, holders.get(holder) ?? newHolder, request, Date.now());
      holders.set(holder, { serial: slice.serial, used: slice.used });
      return slice;
    };
  }
  return { tally, connect };
}

/** A link that takes only the request `budget`. */
export function openMemoryLedgers(): QueueLink {
  const ledgers = new Map<string, ReturnType<typeof openMemoryLedger>>();

  async function call(_verb: 'budget', request: QueueWith<'budget'>) {
    const { connect } = ledgers.getOrInsertComputed(request.ledger, openMemoryLedger);
    return { items: [await connect(request.id)(request)] };
  }
  return { call } as unknown as QueueLink;
}

/** The rows of a leader that has committed everything. */
export function openMemoryRows(stored = new Map<string, string>()): LeaderRows {
  const rows = {
    get: (key: string) => (stored.has(key) ? JSON.parse(stored.get(key)!) : undefined),
    set: (key: string, value: unknown) =>
      value === undefined ? stored.delete(key) : stored.set(key, JSON.stringify(value)),
    scan: (prefix: string, after = '', limit = Infinity) =>
      [...stored]
        .filter(([key]) => key.startsWith(prefix) && key > after)
        .sort(([a], [b]) => compareText(a, b))
        .slice(0, limit),
    checkQuota: () => 'fits',
  };
  return rows as unknown as LeaderRows;
}

/** Runs a request about spending as the leader does, by default for the operator of a trusted machine. */
export function askLeader(rows: LeaderRows, verb: string, terms: object, caller: object = {}): QueueAnswer {
  const request = readQueueRequest({ do: verb, with: JSON.parse(JSON.stringify(terms)) });
  const call = {
    node: 'n0',
    role: 'operator',
    isNodeOperator: true,
    ...caller,
    request: request.ok && request.value,
  };
  const answer = request.ok ? runAboutSpending(rows, call as QueueCall, Date.now())! : request;
  if (!answer.ok) throw new AmpError(answer.refusal.code, answer.refusal.message);
  return answer.value;
}
