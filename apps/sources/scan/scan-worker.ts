/** The thread in which sources read their records. */
import { parentPort, workerData } from 'node:worker_threads';
import type { OperationName } from '../../../protocol/sources/index.ts';
import { lowerPriority } from './cpu-budget.ts';
import { describeInputs } from './describe-inputs.ts';
import { followInputs } from './follow-inputs.ts';
import { openPlace } from './open-place.ts';
import { type ScanOrder, scanInputs } from './scan-inputs.ts';
import { takeTurn } from './turns.ts';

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

const port = parentPort!;
const run = async (order: { request: { kind: Kind } }) => operations[order.request.kind](order as never);

// That service also passes no data, and knows no turns.
if (!workerData) port.on('message', async (order) => port.postMessage(await run(order)));
else {
  if (workerData.isLowPriority && process.platform === 'linux') lowerPriority();
  port.on('message', (turn) => takeTurn(turn, run, (report) => port.postMessage(report)));
  port.postMessage('ready');
}
