/** The summary that `ampmesh sim` prints after an experiment: metrics, thresholds, and how to inspect failures. */

import { join } from 'node:path';
import { countOf } from '../../protocol/formatting/count-of.ts';
import { type Ablation, findAblation } from '../../sim/scenario/ablation.ts';
import { answerStudyQuestion } from '../../sim/scenario/answer.ts';
import { isAllRefused, listCaveats, listUnrecordedMetrics } from '../../sim/scenario/caveats.ts';
import { thresholdFailedStatus } from '../../sim/scenario/experiment.ts';
import { describeFits } from '../../sim/scenario/figures.ts';
import { describeUsage, findUsage } from '../../sim/scenario/llm-responses.ts';
import { listModes } from '../../sim/scenario/methods.ts';
import type { OpenedResults } from '../../sim/scenario/results-folder.ts';
import type { RunTask } from '../../sim/scenario/run-task.ts';
import { figureOf, findOwnMetrics, isKnown } from '../../sim/scenario/samples.ts';
import { thresholdsAt } from '../../sim/scenario/scenario-file.ts';
import {
  describeCutOff,
  describePoint,
  describeSight,
  describeThreshold,
  isCutOff,
  type Summary,
  withReleasedNames,
} from '../../sim/scenario/summary.ts';
import { exitCodes } from '../terminal/exit.ts';
import { block, json, note, print, shellWord } from '../terminal/screen.ts';
import { renderAblation } from './ablate.ts';

/** Maximum number of failures shown. */
const shownMax = 5;

/** A failed threshold names its seeds and how to look at one. */
export function conclude(results: OpenedResults, folder: string, summary: Summary, isJson: boolean): void {
  const unrecorded = listUnrecordedMetrics(results.record.about, results.runs);
  const warnings = listCaveats(results.record.about, results.runs)
    .filter((caveat) => !unrecorded.includes(caveat))
    .map((caveat) => `Warning: ${caveat}`);
  // The first warning then explains every number in the summary.
  if (isAllRefused(results.runs)) note(warnings.shift()!);
  const ablation = findAblation(results.record.about, summary, results.runs);
  const llmUsage = findUsage(results.runs);
  if (isJson) {
    print(
      json({
        ...withReleasedNames(summary),
        folder,
        llmUsage,
        ...(ablation && { ablation: ablation.comparisons }),
      }),
    );
  } else {
    print(block(renderSummary(results, summary, ablation).join('\n')));
  }
  if (llmUsage) note(`LLM usage: ${describeUsage(llmUsage)} Transcript: ${join(folder, 'calls.jsonl')}`);
  note(`Report: ${join(folder, 'report.html')}`);
  for (const warning of warnings) note(warning);
  if (!summary.thresholds.every(({ ok }) => ok)) process.exitCode = thresholdFailedStatus;
  for (const { task, what } of findMisses(results).slice(0, shownMax)) {
    note(`${what}; again: ${replayCommand(results.record.scenario, task)}`);
  }
  nameFailed(results);
  // These come last, so that a long output cannot hide a misspelt name.
  for (const caveat of unrecorded) note(`Warning: ${caveat}`);
}

/** Says how many runs are finished, and how to get the others. For failed runs, {@link nameFailed} gives the advice. */
export function describeUnfinished(
  { record, runs, failed }: OpenedResults,
  folder: string,
  isShard: boolean,
): string {
  return [
    `Finished ${runs.length} of ${countOf(record.runs.length, 'run')}. The results folder is "${folder}".`,
    isShard && 'When all shards are finished, combine them with `ampmesh sim merge`.',
    !isShard && failed.length === 0 && 'Repeat the command to continue.',
  ]
    .filter(Boolean)
    .join(' ');
}

/** Name the runs that ended by an error, and how to look at them. */
export function nameFailed({ record, runs, failed }: OpenedResults): void {
  if (failed.length === 0) return;
  process.exitCode = exitCodes.failure;
  for (const { task, what } of failed.slice(0, shownMax)) {
    note(`${describePoint(task.point)}, seed ${task.seed}: ${what}`);
    note(`    again: ${replayCommand(record.scenario, task)}`);
  }
  if (failed.length > shownMax) note(`and ${failed.length - shownMax} more.`);
  const count = failed.length === 1 ? 'One run' : `${failed.length} runs`;
  const advice = failed.some(({ task }) => mayAskLlm(task))
    ? 'If an LLM server or `callsMax` was the cause, repeat the command. An error in the code repeats with its seed.'
    : 'The same seed fails again, so correct the cause first. The command after "again" shows the run.';
  note(`${count} failed. The results of ${countOf(runs.length, 'finished run')} are kept. ${advice}`);
}

/** Nothing else that a run depends on changes by itself. */
function mayAskLlm({ settings }: RunTask): boolean {
  return 'languageModels' in settings || 'cases' in settings;
}

function renderSummary(
  { record, runs }: OpenedResults,
  summary: Summary,
  ablation?: Ablation,
): readonly string[] {
  const rows = summary.points.map(({ point, metrics, seeds, meanDegree }) => {
    const cells = record.about.metrics.map((metric) => {
      const found = metrics[metric];
      if (found === undefined || !isKnown(runs, metric)) return `${metric} was never measured`;
      const { mean, interval, count, censored, method, unit } = found;
      if (censored !== undefined) {
        return `${metric} at least ${short(mean)} (${censored} of ${count} runs censored)`;
      }
      if (method === 'none') return `${metric} ${short(mean)} (one ${unit ?? 'run'})`;
      let part = '';
      if (unit !== undefined) part = ` over ${countOf(count, 'question')}`;
      else if (count < seeds.length) part = ` in ${count} of ${seeds.length} runs`;

      return `${metric} ${short(mean)} [${short(interval.low)}, ${short(interval.high)}]${part}`;
    });
    const degree = meanDegree === undefined ? '' : ` (mean degree ${short(meanDegree)})`;
    return `${describePoint(point)}${degree}\n    ${cells.join('\n    ')}`;
  });
  const modes = listModes(runs).join(' and ');
  const verdicts = summary.thresholds.map((threshold) => {
    const verdict = `${threshold.ok ? 'met   ' : 'FAILED'} ${describeThreshold(threshold)} at ${describePoint(threshold.point)}`;
    const remark = describeCutOff(threshold) ?? `${describeSight(threshold)} is detectable with 80 % power`;
    return `${verdict}: ${short(threshold.value)} (${remark})`;
  });
  return [
    summary.question,
    ...(ablation ? renderAblation(ablation) : rows),
    ...verdicts,
    ...[answerStudyQuestion(record.about, runs)].filter((answer) => answer !== '' && !ablation),
    ...describeFits(record.about, summary, runs),
    `${summary.runCount === 1 ? 'One run' : `${summary.runCount} runs`}${modes === '' ? '' : `, ${modes} mode`}. Checksum of the results: ${summary.digest.slice(0, 16)} (an exact repetition gives the same checksum).`,
  ];
}

function findMisses({
  record,
  runs,
}: OpenedResults): readonly { readonly task: RunTask; readonly what: string }[] {
  const ownMetrics = findOwnMetrics(runs);
  return runs.flatMap((run) =>
    thresholdsAt(record.about, run.task.point).flatMap((threshold) => {
      const { task } = run;
      if (isCutOff(run, threshold)) return [{ task, what: `the run with seed ${task.seed} was cut off` }];

      const value = figureOf(run, threshold.metric, ownMetrics) ?? Number.NaN;
      const { atLeast = Number.NEGATIVE_INFINITY, atMost = Number.POSITIVE_INFINITY } = threshold;
      if (value >= atLeast && value <= atMost) return [];
      return [{ task, what: `${threshold.metric} is ${short(value)} with seed ${task.seed}` }];
    }),
  );
}

function replayCommand(scenario: string, { point, seed }: RunTask): string {
  const sets = Object.entries(point).map(([key, value]) => ` --set ${shellWord(`${key}=${value}`)}`);
  return `ampmesh sim replay ${shellWord(scenario)}${sets.join('')} --seed ${seed}`;
}

export function short(value: number): string {
  return String(Number(value.toPrecision(4)));
}
