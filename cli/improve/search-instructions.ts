/**
 * Searches for better instructions by reflective prompt evolution, and judges the winner on unseen cases.
 * @see Agrawal et al. 2025, "GEPA", arXiv:2507.19457. Here the Pareto front takes turns, and candidates are not merged.
 */

import { sum } from '../../analysis/statistics.ts';
import { compareScorePairs, type EvalCase, isRight } from '../../apps/scores/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { CaseSplit } from './split-cases.ts';

/** A text from an LLM, or why there is none. */
export type Reply = { readonly text: string } | { readonly failure: string };

export interface Attempt {
  readonly case: EvalCase;
  readonly text: string;
  /** `failed`: the agent gave no answer, for example because its LLM was unreachable. */
  readonly result: 'right' | 'wrong' | 'failed';
}

export interface SearchInit {
  readonly instructions: string;
  readonly split: CaseSplit;
  readonly rounds: number;
  /** The proposer has users' feedback, so it has something to work on even if no training case is wrong. */
  readonly hasFeedback: boolean;
  answer(instructions: string, evalCase: EvalCase): Promise<Reply>;
  propose(instructions: string, attempts: readonly Attempt[], round: number): Promise<Reply>;
  onProgress(line: string): void;
}

export interface SearchResult {
  readonly proposalCount: number;
  readonly failures: readonly string[];
  /** Absent if no candidate beat the current instructions on the validation cases. */
  readonly winner?: { readonly instructions: string; readonly verdict: Verdict };
}

export type Verdict = ReturnType<typeof judgeWinner>;

interface Candidate {
  readonly instructions: string;
  readonly validation: readonly Attempt[];
}

/** GEPA shows three cases. More show a pattern better, and make a lucky win rarer. */
const batchSize = 8;
/**
 * Each failed request has already been retried, so this many in a row mean that the server is down or refuses the
 * requests.
 */
const failuresInRowMax = 3;

export function countAnswersMax({ training, validation, test }: CaseSplit, rounds: number): number {
  return (rounds + 1) * (training.length + validation.length) + 2 * test.length;
}

/** @throws AmpError AMP-1507 if the agent keeps failing, or if every proposal failed */
export async function searchInstructions(init: SearchInit): Promise<SearchResult> {
  const { split, onProgress } = init;
  const failures: string[] = [];
  const run = createRunner(init, failures);
  const original = {
    instructions: init.instructions,
    validation: await run(init.instructions, split.validation),
  };
  onProgress(`Current instructions: ${describeScore(original.validation)} validation cases are right.`);
  const pool: Candidate[] = [original];
  const batches = cycleBatches(split.training);
  let proposalCount = 0;
  let proposalFailure: string | undefined;

  /** Returns the next batch with a wrong answer, or else the last one. */
  async function findMistakes({ instructions }: Candidate): Promise<readonly Attempt[]> {
    for (let seen = batchSize; ; seen += batchSize) {
      const attempts = await run(instructions, batches.next().value);
      if (hasMistake(attempts) || seen >= split.training.length) return attempts;
    }
  }

  async function tryProposal(parent: Candidate, round: number): Promise<string> {
    const before = await findMistakes(parent);
    const mayUseFeedback = init.hasFeedback && parent === original;
    if (!hasMistake(before) && !mayUseFeedback) return 'no training case is answered wrongly';
    const answered = before.filter(({ result }) => result !== 'failed');
    const reply = await init.propose(parent.instructions, answered, round);
    if ('failure' in reply) {
      failures.push(reply.failure);
      proposalFailure = reply.failure;
      return `no proposal: ${reply.failure}`;
    }
    proposalCount += 1;
    if (pool.some(({ instructions }) => instructions === reply.text)) return 'the proposal is not new';
    const after = await run(
      reply.text,
      before.map((attempt) => attempt.case),
    );
    const change = `${describeScore(after)} training cases are right (before: ${countRight(before)})`;
    if (netGain(before, after) < (hasMistake(before) ? 1 : 0)) return `proposal dropped, ${change}`;
    const validation = await run(reply.text, split.validation);
    pool.push({ instructions: reply.text, validation });
    return `proposal kept, ${change}, and ${describeScore(validation)} validation cases`;
  }

  const gainOf = ({ validation }: Candidate) => netGain(original.validation, validation);
  // Of equals, the later one has also repaired more training cases.
  const rank = (candidates: readonly Candidate[]) =>
    candidates.toReversed().sort((a, b) => gainOf(b) - gainOf(a));
  for (let round = 1; round <= init.rounds; round += 1) {
    const front = rank(findParetoFront(pool));
    onProgress(`Round ${round}/${init.rounds}: ${await tryProposal(front[round % front.length]!, round)}.`);
  }
  if (proposalCount === 0 && proposalFailure !== undefined) {
    throw new AmpError(
      'AMP-1507',
      `The proposer gave no instructions: ${proposalFailure}`,
      {},
      undefined,
      'Check the proposer’s LLM, or choose a more capable one with --proposer.',
    );
  }

  const best = rank(pool)[0]!;
  if (gainOf(best) <= 0) return { proposalCount, failures };
  onProgress(`Judging the best candidate on ${split.test.length} test cases.`);
  const verdict = judgeWinner(
    await run(init.instructions, split.test),
    await run(best.instructions, split.test),
  );
  return { proposalCount, failures, winner: { instructions: best.instructions, verdict } };
}

/** Each version of the instructions answers each case once. */
function createRunner({ answer }: SearchInit, failures: string[]) {
  const known = new Map<string, Map<EvalCase, Attempt>>();
  let failuresInRow = 0;

  async function attempt(instructions: string, evalCase: EvalCase): Promise<Attempt> {
    const reply = await answer(instructions, evalCase);
    failuresInRow = 'failure' in reply ? failuresInRow + 1 : 0;
    if ('text' in reply) {
      return { case: evalCase, text: reply.text, result: isRight(evalCase, reply.text) ? 'right' : 'wrong' };
    }
    failures.push(reply.failure);
    if (failuresInRow < failuresInRowMax) return { case: evalCase, text: '', result: 'failed' };
    throw new AmpError('AMP-1507', `The agent failed on ${failuresInRow} cases in a row: ${reply.failure}`);
  }

  return async (instructions: string, cases: readonly EvalCase[]): Promise<readonly Attempt[]> => {
    const own = known.get(instructions) ?? new Map<EvalCase, Attempt>();
    known.set(instructions, own);
    for (const example of cases) {
      if (!own.has(example)) own.set(example, await attempt(instructions, example));
    }
    return cases.map((example) => own.get(example)!);
  };
}

function* cycleBatches(cases: readonly EvalCase[]): Generator<readonly EvalCase[], never> {
  const length = Math.min(batchSize, cases.length);
  for (let from = 0; ; from += length) {
    yield Array.from({ length }, (_, at) => cases[(from + at) % cases.length]!);
  }
}

/** The candidates that no other one matches in every case. Of equal ones, the latest stays. */
function findParetoFront(pool: readonly Candidate[]): readonly Candidate[] {
  const covers = (a: Candidate, b: Candidate) =>
    b.validation.every(({ result }, at) => result !== 'right' || a.validation[at]!.result === 'right');
  return pool.filter(
    (candidate, at) =>
      !pool.some((other, place) => covers(other, candidate) && (place > at || !covers(candidate, other))),
  );
}

/** A failure is never a gain: one of the old version makes the case a tie, and one of the new version is a wrong answer. */
function toPairs(before: readonly Attempt[], after: readonly Attempt[]) {
  return before.map(({ result }, at) => {
    const score = Number(after[at]!.result === 'right');
    return [result === 'failed' ? score : Number(result === 'right'), score] as const;
  });
}

function judgeWinner(before: readonly Attempt[], after: readonly Attempt[]) {
  const gain = compareScorePairs(toPairs(before, after));
  return {
    isReliable: gain.isClear && gain.mean > 0,
    cases: gain.count,
    rightBefore: countRight(before),
    rightAfter: countRight(after),
    repaired: gain.wins,
    broken: gain.losses,
    gain,
  };
}

const netGain = (before: readonly Attempt[], after: readonly Attempt[]) =>
  sum(toPairs(before, after).map(([old, next]) => next - old));
const hasMistake = (attempts: readonly Attempt[]) => attempts.some(({ result }) => result === 'wrong');
const countRight = (attempts: readonly Attempt[]) =>
  attempts.filter(({ result }) => result === 'right').length;
const describeScore = (attempts: readonly Attempt[]) => `${countRight(attempts)} of ${attempts.length}`;
