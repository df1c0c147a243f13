/** The mesh beside its best member, and what the router has saved. */
import type { ShownProof } from '../../../server/web-api/browser/api-types.ts';
import { inPercent } from '../parts/format.ts';
import { useNode } from '../parts/node-data.ts';
import { card, para, rowsTable, small } from '../parts/tags.ts';

const inMoney = (amount: number) => Math.abs(amount).toLocaleString('en', { maximumSignificantDigits: 3 });

export function Proof() {
  const { value } = useNode<ShownProof>('page/proof', { pace: 'slow' });
  if (value === undefined || (value.verdicts.length === 0 && value.savings.bestCost === 0)) return null;
  const { requests, cost, bestCost } = value.savings;
  const rows = value.verdicts.map(({ caseCount, voteRight, bestRight, best, calls, costShare, advice }) => [
    String(caseCount),
    inPercent(voteRight),
    [inPercent(bestRight), small(best)],
    calls.toFixed(1),
    costShare === null ? '' : inPercent(costShare),
    advice === 'vote' ? 'Vote' : `Use ${best} alone`,
  ]);
  return card(
    'The mesh and its best member',
    rows.length > 0 && rowsTable(['Cases', 'Vote', 'Best member', 'Calls', 'Relative cost', 'Advice'], rows),
    rows.length > 0 &&
      para('quiet', 'Each row is one task. The vote is scored on cases that it had not learned from.'),
    bestCost > 0 &&
      para(
        '',
        `${requests} requests to ampmesh:auto cost ${inMoney(cost)}. The best model alone would have cost about ${inMoney(bestCost)}, so the router ${cost <= bestCost ? 'saved' : 'added'} ${inMoney(bestCost - cost)}.`,
      ),
  );
}
