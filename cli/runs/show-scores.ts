/** `ampmesh run show A B … --expect COLUMN`. */
import type { Runs } from '../../apps/runs/index.ts';
import { judgeBatches, type ScoreBatchesInit, scoreBatches } from '../../apps/scores/index.ts';
import { outputText } from '../../apps/workflows/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { printableLine } from '../../protocol/formatting/printable.ts';
import { describeSpent, nothingSpent } from '../../protocol/models/thinking.ts';
import { parseBudget } from '../ask/budget.ts';
import { tabulateScores } from '../eval/score-table.ts';
import { showSpan } from '../jobs/as-person.ts';
import { exitCodes } from '../terminal/exit.ts';
import { json, note, print, table } from '../terminal/screen.ts';
import { followBatch } from './follow-batch.ts';

export interface ScoreFlags
  extends ScoreBatchesInit,
    Readonly<Partial<Record<'min' | 'judge' | 'budget', string>>> {
  readonly full?: boolean;
  readonly json?: boolean;
}

const rowsShown = 20;

export async function showScores(runs: Runs, names: readonly string[], flags: ScoreFlags) {
  const { expect, field, judge, full } = flags;
  const min = Number(flags.min ?? 0);
  if (!(min >= 0 && min <= 1) || flags.min === '') {
    throw new AmpError('AMP-1502', '--min takes a share from 0 to 1.');
  }

  let { verdicts } = flags;
  if (judge !== undefined) {
    const budget = flags.budget === undefined ? undefined : parseBudget(flags.budget);
    verdicts = await judgeBatches(runs, names, judge, { expect, field, budget });
    note(`To see these scores again without paying the judge, replace --judge by --verdicts ${verdicts}.`);
    await followBatch(runs, verdicts, async () => undefined);
    if (process.exitCode) return;
  }

  const scores = await scoreBatches(runs, names, { ...flags, verdicts });
  const { batches, labels, rows } = scores;
  if (labels) note(printableLine(`A text must end with a line that is one of: ${labels.join(', ')}`, 200));
  for (const [at, { name, count, skippedCount, difference }] of batches.entries()) {
    if (skippedCount > 0) note(`${name}: ${skippedCount} inputs have no "${expect}", and are left out.`);
    const shared = difference?.count ?? 0;
    if (at > 0 && shared < Math.max(count, batches[0]!.count)) {
      note(
        `${name} shares only ${shared} cases with the first batch. To match them by a kept column, add --by.`,
      );
    }
  }
  // A mean of shares can miss its exact value in the last bit.
  if (batches.at(-1)!.accuracy! < min - 1e-12) {
    process.exitCode = exitCodes.threshold;
    note(`The accuracy of ${batches.at(-1)!.name} is below --min ${min}.`);
  }
  if (flags.json === true) return print(json({ ...scores, verdicts }));

  print(
    tabulateScores('batch', batches, ({ failedCount, medianMs, bill }) => ({
      failed: failedCount,
      'median time': showSpan(medianMs),
      bill: describeSpent(bill ?? nothingSpent),
    })),
  );
  const cut = (value: unknown) => printableLine(outputText(value), full ? Infinity : 60);
  const cells = rows
    .slice(0, full ? Infinity : rowsShown)
    .map(({ number, input, expected, results }) => [
      ...[number, input, expected].map(cut),
      ...results.map((result) =>
        result ? `${Number(result.score.toFixed(2))}: ${cut(result.output ?? result.error)}` : '',
      ),
    ]);
  if (cells.length > 0) {
    print('', table(['number', 'input', 'expected', ...batches.map(({ name }) => name)], cells));
  }
  if (cells.length < rows.length) print(`${rows.length - cells.length} more: add --full, or --json.`);
}
