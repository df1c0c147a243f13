/** The keepers' ledgers without the keepers. */
import type { QueueLink } from '../../client/queue/index.ts';
import type { SendSliceRequest } from '../../protocol/budget/slice-holder.ts';
import { type HolderState, leaseIn, newHolder } from '../../protocol/budget/slices.ts';
import type { Tally } from '../../protocol/budget/tally.ts';
import type { QueueWith } from '../../protocol/queue/index.ts';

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
