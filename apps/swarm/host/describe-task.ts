/** The prompt of an LLM worker: the goal, and what the other workers have tried. */

import type { WorkingCopy } from '../../build/git/index.ts';
import { describeProtected } from '../../build/team/index.ts';
import {
  type Assignment,
  type Attempt,
  type AttemptContext,
  isRejected,
  type Swarm,
  type SwarmView,
  showChange,
  type Trail,
} from '../client/index.ts';
import type { SearchPlace } from './score-commits.ts';

export interface EditTask extends AttemptContext, SearchPlace {
  readonly swarm: Swarm;
  /** Has the parent's files, after the setup. */
  readonly copy: WorkingCopy;
  /** The time limit of the scorer. */
  readonly limitMs: number;
}

const shownDiffs = { count: 3, charsMax: 12_000 };
/** Of the latest attempts that did not help. */
const shownOutputs = { count: 3, charsMax: 800 };
const shownTrailsMax = 20;

export function describeTrails(trails: ReadonlyMap<string, Trail>): string {
  const lines = [...trails]
    .slice(0, shownTrailsMax)
    .map(
      ([name, { tried, improved }]) => `${name} (tried ${tried.toFixed(1)}, improved ${improved.toFixed(1)})`,
    );
  return lines.join('\n') || 'None.';
}

const scoreBefore = (view: SwarmView, { parents }: Attempt) => (view.find(parents[0]!) ?? view.start).score;

const claimsGain = (view: SwarmView, attempt: Attempt) =>
  !isRejected(attempt) && view.beats(attempt.claimed, scoreBefore(view, attempt));

function describeAttempt(view: SwarmView, attempt: Attempt, isIncluded: boolean): string {
  const scores = `from ${showChange(scoreBefore(view, attempt), attempt.score, 5).join(' to ')}`;
  const isConfirmed = attempt.status === 'verified' || attempt.status === 'local';
  const gain = `${isConfirmed ? 'a confirmed' : 'an unconfirmed'} gain, not in your files`;
  let outcome = 'no gain';
  if (isRejected(attempt)) outcome = 'rejected by the verifiers';
  else if (claimsGain(view, attempt)) outcome = gain;

  const summary = attempt.failure ?? `${scores}, ${isIncluded ? 'in your files' : outcome}`;
  return `- ${attempt.idea} [${summary}] ${attempt.lesson ?? ''}`;
}

/** The changes with the largest claimed gains, as far as they fit the prompt together. */
function listDiffs(view: SwarmView, attempts: readonly Attempt[]) {
  const gainOf = (attempt: Attempt) => view.gain(attempt.claimed, scoreBefore(view, attempt));
  const texts = new Map<string, string>();
  let charsLeft = shownDiffs.charsMax;
  for (const { idea, diff } of attempts.toSorted((a, b) => gainOf(b) - gainOf(a))) {
    if (!diff || texts.has(diff) || diff.length > charsLeft || texts.size === shownDiffs.count) continue;
    texts.set(diff, `${idea}\n${diff}`);
    charsLeft -= diff.length;
  }
  return [...texts.values()].map((text) => ({
    label: 'a change that seemed to help, and that your files lack',
    text,
  }));
}

const strategyTexts = {
  refine: 'Refine: keep the approach of your files, and make one focused change to it.',
  rewrite: 'Rewrite: replace the part that matters most with a different approach.',
  combine: 'Combine: work the best of the attempt below into your files. Its diff may not apply as it is.',
  repair:
    'Repair: the attempt below failed. Find the cause in its output, and make its idea work in your files, which lack its change.',
};

function describeAssignment({ strategy, source, isPlateau }: Assignment) {
  const plateau = isPlateau
    ? ' The latest attempts set no record, so change course: more of the same will not help.'
    : '';
  const isShown = source !== undefined && strategy !== 'refine';
  const parts =
    strategy === 'repair' ? [source?.idea, source?.output, source?.diff] : [source?.idea, source?.diff];
  return [
    `Your assignment. ${strategyTexts[strategy]}${plateau}`,
    ...(isShown ? [{ label: `the attempt to ${strategy}`, text: parts.filter(Boolean).join('\n') }] : []),
  ];
}

/** Text that other agents wrote is labelled, so that it reaches the LLM as data. */
export function describeTask(task: EditTask) {
  const { swarm, terms, protect, parent, best, related, trails, limitMs, assignment } = task;
  const { view } = swarm;
  const included = view.lineage([view.find(parent.id)!]);
  const known = [...best, ...related].filter((attempt) => attempt !== view.start);
  // A merge repeats the idea of its second parent, whose diff no longer fits the best files.
  const sourceOf = (attempt: Attempt) =>
    (attempt.isMerge === true ? view.find(attempt.parents[1]!) : attempt) ?? attempt;
  const merged = new Set(known.filter(({ isMerge }) => isMerge).map(sourceOf));
  const others = [...new Set(known.map(sourceOf))];
  const lacking = others.filter(
    (attempt) => claimsGain(view, attempt) && !included.has(attempt) && !merged.has(attempt),
  );
  const unhelpful = others
    .filter(
      (attempt) =>
        attempt.output &&
        attempt !== assignment?.source &&
        !included.has(attempt) &&
        !claimsGain(view, attempt),
    )
    .sort((a, b) => b.at - a.at)
    .slice(0, shownOutputs.count);
  const noiseAdvice =
    '\nScores are noisy, so a gain within the noise stays unconfirmed. You may combine several such gains into one change, which is no repetition.';
  return [
    `You are one of several workers that improve a program. Make one change that makes its score ${view.terms.goal === 'minimize' ? 'lower' : 'higher'}, and keep it correct.
Your files score ${parent.score.toPrecision(5)}; the start scored ${view.start.score.toPrecision(5)}. Do not repeat an earlier attempt or a direction that others are trying.
Your change is committed, tested and measured for you, perhaps on hidden cases too. Never special-case the benchmark, and leave no scratch files. The scorer is stopped after ${limitMs / 1_000} s.${view.terms.exact ? '' : noiseAdvice}`,
    { label: 'the goal', text: view.terms.title },
    { label: 'the command that prints the score', text: terms.scorer },
    ...(terms.metric === undefined ? [] : [{ label: 'the metric that is the score', text: terms.metric }]),
    ...(parent.output
      ? [{ label: "the end of the scorer's output for your files", text: parent.output }]
      : []),
    {
      label: 'the tests, which must pass',
      text: terms.tests.map(({ command }) => command).join('\n') || 'None.',
    },
    ...(terms.edit
      ? [{ label: 'the only files and folders that you may change', text: terms.edit.join(', ') }]
      : []),
    { label: 'files that you may not change', text: describeProtected(protect) },
    {
      label: 'earlier attempts',
      text:
        others.map((attempt) => describeAttempt(view, attempt, included.has(attempt))).join('\n') || 'None.',
    },
    ...unhelpful.map(({ idea, output }) => ({
      label: 'an attempt that did not help, and the end of its output',
      text: `${idea}\n${output!.slice(-shownOutputs.charsMax).toWellFormed()}`,
    })),
    {
      label: 'directions of the workers, with fading counts of attempts and of claimed gains',
      text: describeTrails(trails),
    },
    ...listDiffs(
      view,
      lacking.filter((attempt) => attempt !== assignment?.source),
    ),
    ...(assignment === undefined ? [] : describeAssignment(assignment)),
  ];
}
