/** A search's progress and report as text. */
import {
  type Attempt,
  type Comparison,
  isRejected,
  type Swarm,
  type SwarmResult,
  type SwarmView,
  showChange,
} from '../../apps/swarm/client/index.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import { oneLine } from '../../protocol/models/fence.ts';
import { describeAmounts } from '../ask/budget.ts';
import { section } from '../board/describe-build.ts';
import type { Line } from '../terminal/screen.ts';

export type SearchReport = ReturnType<typeof summariseSearch> & {
  readonly branch?: string;
  readonly commit?: string;
  readonly changedFiles?: readonly string[];
  readonly certificateFile?: string;
  readonly warnings?: readonly string[];
};

const listedMax = 10;
const failuresMin = 3;
/** The report warns if the holdout's gain is below this share of the visible gain. */
const carriedShareMin = 0.75;
const endTexts: Readonly<Record<string, string>> = {
  time: 'its time was up',
  attempts: 'it reached the limit on attempts',
  budget: 'its budget was spent',
  target: 'it reached the target',
  cancelled: 'it was cancelled',
};

export const showScore = (score: number) =>
  String(Number.isInteger(score) ? score : Number(score.toPrecision(6)));
const showStep = (before: number, after: number) =>
  showChange(before, after, 6)
    .map((text, at) => (Number.isInteger([before, after][at]) ? [before, after][at] : Number(text)))
    .join(' → ');
const findReason = (view: SwarmView, attempt: Attempt) =>
  attempt.failure ?? view.verdictsOn(attempt.id).find(({ reason }) => reason)?.reason;

/** Names the workers that used up several attempts without one score. */
export function listFailingWorkers({ attempts }: SwarmView): string[] {
  return [...Map.groupBy(attempts, ({ worker }) => worker)]
    .filter(([, own]) => own.length >= failuresMin && own.every(({ status }) => status === 'failed'))
    .map(
      ([worker, own]) => `All ${own.length} attempts of ${worker} failed. The last: ${own.at(-1)!.failure}`,
    );
}

export function summariseSearch({ id, view }: Swarm, { best, certificate, ...result }: SwarmResult) {
  const brief = (attempt: Attempt) => ({
    id: attempt.id,
    worker: attempt.worker,
    idea: attempt.idea,
    lesson: attempt.lesson,
  });
  const unverified = view.attempts.filter(
    ({ status, score }) => (status === 'hypothesis' || status === 'local') && view.beats(score, best.score),
  );
  const droppedIds = new Set(result.dropped.map((dropped) => dropped.id));
  const dropped = result.dropped.map((dropped) => {
    const attempt = view.find(dropped.id)!;
    const isInherited = [...view.lineage([attempt])].some(
      (other) => other !== attempt && droppedIds.has(other.id),
    );
    return { ...dropped, worker: attempt.worker, score: attempt.score, isInherited };
  });
  return {
    search: id,
    ...result,
    dropped,
    isCertified: certificate !== undefined,
    nodeCount: new Set([...view.members.values()].map(({ node }) => node)).size,
    failedCount: view.attempts.filter(({ status }) => status === 'failed').length,
    unverifiedCount: unverified.filter((attempt) => !droppedIds.has(attempt.id)).length,
    helped: [...view.lineage([best])]
      .filter((attempt) => attempt !== view.start && !attempt.isMerge)
      .sort((a, b) => a.at - b.at)
      .map((attempt) => ({
        ...brief(attempt),
        before: (view.find(attempt.parents[0]!) ?? view.start).score,
        after: attempt.score,
      }))
      .filter(({ id: own, before, after }) => own === best.id || view.beats(after, before)),
    rejected: view.attempts
      .filter(isRejected)
      .map((attempt) => ({ ...brief(attempt), reason: findReason(view, attempt) })),
  };
}

const shareOf = ({ before, after }: Comparison) =>
  Math.abs(after - before) / Math.max(Math.abs(before), Math.abs(after));

function describeComparison({ before, after, runs, noise }: Comparison): string {
  const plusSign = after > before ? '+' : '';
  const changePercent = (100 * (after - before)) / Math.abs(before);
  const change = before === 0 ? '' : ` (${plusSign}${changePercent.toPrecision(3)} %)`;
  const error =
    runs === 1
      ? ''
      : `, in ${runs} pairs of runs with a standard error of ${Number((noise / Math.sqrt(runs)).toPrecision(2))}`;
  return `${showStep(before, after)}${change}${error}`;
}

export function describeSearch(report: SearchReport, { canContinue = true } = {}): Line[] {
  const { measured, holdout, verifierCount, branch, certificateFailure, certificateFile, unverifiedCount } =
    report;
  const list = (title: string, lines: readonly string[]) =>
    section(title, [
      ...lines.slice(0, listedMax).map((line) => oneLine(line, 400)),
      ...(lines.length > listedMax ? [`and ${lines.length - listedMax} more (see --json)`] : []),
    ]);
  const inheritedCount = report.dropped.filter(({ isInherited }) => isInherited).length;
  const size = ({ before, after }: SearchReport['helped'][number]) => Math.abs(after - before);
  const present = (...lines: (string | false | undefined)[]) =>
    lines.filter((line) => typeof line === 'string');
  return [
    ...present(
      measured
        ? `The score improved: ${describeComparison(measured)}.`
        : 'The search found NO improvement that passed all checks.',
      holdout && `On the holdout: ${describeComparison(holdout)}.`,
      measured &&
        (verifierCount > 0
          ? `Verified on ${countOf(verifierCount, 'node')} other than its author's.`
          : 'Nobody else verified it: only the node that made it has measured it.'),
      report.isCertified &&
        `The nodes agreed on it by BFT consensus.${certificateFile ? ` The certificate is ${certificateFile}` : ''}`,
      certificateFailure && `It has NO BFT certificate. ${certificateFailure}`,
    ),
    ...section(
      'Changed files',
      (report.changedFiles ?? []).map((path) => oneLine(path, 400)),
    ),
    ...list(
      'What helped, the most first',
      report.helped
        .toSorted((a, b) => size(b) - size(a))
        .map((step) => `${showStep(step.before, step.after)}  ${step.idea} (${step.worker})`),
    ),
    ...list(
      'Rejected by verifiers',
      report.rejected.map(({ worker, reason }) => `${worker}: ${reason}`),
    ),
    ...list('Better scores that failed the final checks', [
      ...report.dropped
        .filter(({ isInherited }) => !isInherited)
        .map(
          (attempt) =>
            `${showScore(attempt.score)}  ${oneLine(attempt.idea, 100)} (${attempt.worker}), ${attempt.reason}`,
        ),
      ...present(inheritedCount > 0 && `and ${countOf(inheritedCount, 'attempt')} that built on those`),
    ]),
    ...section(
      'Warnings',
      present(
        ...(report.warnings ?? []),
        measured &&
          holdout &&
          shareOf(holdout) < carriedShareMin * shareOf(measured) &&
          'The holdout gains clearly less than the visible cases. Check the result for special cases.',
        unverifiedCount > 0 &&
          `${countOf(unverifiedCount, 'attempt')} claimed a better score that was not verified.`,
      ),
    ),
    '',
    `${countOf(report.attemptCount, 'attempt')} (${report.failedCount} failed), ${countOf(report.nodeCount, 'node')}, ${describeAmounts(report.spent) || 'no LLM call'}. The search ended because ${endTexts[report.endReason]}.`,
    ...present(
      canContinue && '"ampmesh build --continue" searches on from here.',
      branch &&
        (report.isImproved
          ? `Review the result, then run: git merge ${branch}`
          : `The uncertified result is on the branch ${branch}.`),
    ),
  ];
}

/** Reports new attempts, rejections and records. A fast search gets one line for each interval. Returns a function that stops. */
export function showProgress(
  { view, agent }: Swarm,
  write: (line: string) => void,
  { everyMs = 1_000, attemptLinesMax = 4 } = {},
): () => void {
  let shownCount = view.attempts.length;
  let shownBest = view.start;
  const refused = new Set<Attempt>();
  function show(): void {
    const fresh = view.attempts.slice(shownCount);
    const best = view.best(agent.node);
    shownCount += fresh.length;
    const isFast = fresh.length > attemptLinesMax;
    for (const { worker, isMerge, idea, failure, claimed } of isFast ? [] : fresh) {
      const verb = isMerge ? 'merged' : 'tried';
      const outcome = failure === undefined ? showScore(claimed) : `failed: ${oneLine(failure, 300)}`;
      write(`${oneLine(worker, 64)} ${verb}: ${oneLine(idea, 100)} → ${outcome}`);
    }
    for (const attempt of view.attempts.filter(
      (candidate) => (isRejected(candidate) || candidate.status === 'no-gain') && !refused.has(candidate),
    )) {
      refused.add(attempt);
      write(
        oneLine(
          `Rejected "${oneLine(attempt.idea, 60)}" of ${attempt.worker}. ${findReason(view, attempt) ?? 'It does not beat the best by more than the noise.'}`,
          400,
        ),
      );
    }
    if (isFast || best !== shownBest) {
      write(
        `Best after ${countOf(view.attemptCount, 'attempt')}: ${showScore(best.score)}${best === view.start ? '' : ` by ${oneLine(best.worker, 64)}, ${best.status === 'local' ? 'measured on its own node only' : 'reproduced on another node'}`}`,
      );
    }
    shownBest = best;
  }
  const timer = setInterval(show, everyMs);
  return () => {
    clearInterval(timer);
    show();
  };
}
