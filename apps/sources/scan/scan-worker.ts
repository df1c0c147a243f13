/** The thread in which a source reads its records. */
import { parentPort } from 'node:worker_threads';
import type { OperationName } from '../../../protocol/sources/index.ts';
import { describeInputs } from './describe-inputs.ts';
import { followInputs } from './follow-inputs.ts';
import { openPlace } from './open-place.ts';
import { type ScanOrder, scanInputs } from './scan-inputs.ts';

type Kind = Exclude<OperationName, 'query'> | ScanOrder['request']['kind'];

/** One row for each operation. `query` runs in the SQL process instead. */
const operations: Record<Kind, (order: never) => Promise<unknown>> = {
  lookup: scan,
  match: scan,
  changes: scan,
  lines: scan,
  describe: describeInputs,
  open: openPlace,
  follow: followInputs,
};

/** After an upgrade in place, a running service of release 0.7.0 starts this program, and reads `notices`. */
async function scan(order: ScanOrder) {
  const found = await scanInputs(order);
  return { ...found, notices: found.gaps.map(({ text }) => text) };
}

parentPort!.on('message', async (order: { request: { kind: Kind } }) =>
  parentPort!.postMessage(await operations[order.request.kind](order as never)),
);
