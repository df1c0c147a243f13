/** `ampmesh run show A B … --expect COLUMN`. */
import type { Runs } from '../../apps/runs/index.ts';
import {
  type BatchScores,
  judgeBatches,
  type ScoreBatchesInit,
  scoreBatches,
} from '../../apps/scores/index.ts';
import { outputText } from '../../apps/workflows/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { printableLine } from '../../protocol/formatting/printable.ts';
import { describeCaseScore, explainScores } from '../../protocol/formatting/scores.ts';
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
  /** `--no-worse` sets it to false. */
  readonly worse?: boolean;
  readonly full?: boolean;
  readonly json?: boolean;
}

const rowsShown = 20;

export async function showScores(runs: Runs, names: readonly string[], flags: ScoreFlags) {
  const { expect, field, judge, worse } = flags;
  const min = Number(flags.min ?? 0);
  const isShare = min >= 0 && min <= 1;
  if (!isShare || flags.min === '') throw new AmpError('AMP-1502', '--min takes a share from 0 to 1.');

  if (worse === false && names.length < 2) {
    throw new AmpError('AMP-1502', '--no-worse compares the last batch with the first, so it needs two.');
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
  const notes = explainScores(scores).map((text) => printableLine(text, 500));
  if (flags.json === true) {
    print(json({ ...scores, verdicts }));
    note(...notes);
  } else {
    printBatches(scores);
    note(...notes);
    printCases(scores, flags);
  }
  checkThresholds(scores, min, flags);
}

function checkThresholds({ batches }: BatchScores, min: number, { worse }: ScoreFlags): void {
  const first = batches[0]!;
  const last = batches.at(-1)!;
  function fail(reason: string): void {
    process.exitCode = exitCodes.threshold;
    note(reason);
  }

  // A mean of shares can miss its exact value in the last bit.
  if (last.accuracy! < min - 1e-12) fail(`The accuracy of ${last.name} is below --min ${min}.`);
  if (worse !== false) return;

  if (last.difference === undefined) {
    throw new AmpError(
      'AMP-1502',
      `--no-worse cannot compare ${last.name} with ${first.name}, because they share no case.`,
    );
  }
  if (last.difference.high < 0) {
    fail(
      `${last.name} fails --no-worse: the whole interval of its difference from ${first.name} is below zero.`,
    );
  }
}

function printBatches({ batches }: BatchScores): void {
  print(
    tabulateScores('batch', batches, ({ failedCount, medianMs, bill }) => ({
      failed: failedCount,
      'median time, with waits': showSpan(medianMs),
      bill: describeSpent(bill ?? nothingSpent),
    })),
  );
}

function printCases({ batches, rows }: BatchScores, { full }: ScoreFlags): void {
  const cut = (value: unknown) => printableLine(outputText(value), full ? Infinity : 60);
  const cells = rows
    .slice(0, full ? Infinity : rowsShown)
    .map(({ number, input, expected, results }) => [
      ...[number, input, expected].map(cut),
      ...results.map((result) =>
        result ? `${describeCaseScore(result.score)}: ${cut(result.output ?? result.error)}` : '',
      ),
    ]);
  if (cells.length > 0) {
    print('', table(['number', 'input', 'expected', ...batches.map(({ name }) => name)], cells));
  }
  if (cells.length < rows.length) print(`${rows.length - cells.length} more: add --full, or --json.`);
}
