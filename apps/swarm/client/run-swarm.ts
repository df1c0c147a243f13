/** Takes part in a search, and determines its result. The result rests on the caller's own measurements. */
import * as z from 'zod';
import { aFunction, checkOptions } from '../../../client/internal.ts';
import type { Spending } from '../../jobs/job/index.ts';
import { certify } from './certify.ts';
import type { Comparison } from './compare.ts';
import { type Assessment, assess, measureGain, toText } from './measure.ts';
import { type MemberInit, takePart } from './member.ts';
import type { Swarm } from './swarm.ts';
import { type Attempt, isRejected, isTrusted } from './swarm-view.ts';
import type { SwarmProblem } from './types.ts';

export interface RunSwarmInit<Candidate = unknown, Data = unknown> extends MemberInit<Candidate, Data> {
  /** Scores a candidate on cases that no worker can see. It runs only here, after the search. */
  holdout?(candidate: Candidate, data: Data): number | Promise<number>;
}

export interface SwarmResult<Candidate = unknown> {
  /** `best` beat the start here by more than the noise, also on the holdout. With `byzantine`, it has a certificate. */
  readonly isImproved: boolean;
  /** The start, if nothing passed. */
  readonly best: Attempt<Candidate>;
  /** The start and `best`, measured again after the search. */
  readonly measured?: Comparison | undefined;
  readonly holdout?: Comparison | undefined;
  /** The number of nodes, other than its author's, that have confirmed `best`. */
  readonly verifierCount: number;
  readonly certificate?: Readonly<Record<string, unknown>> | undefined;
  readonly certificateFailure?: string | undefined;
  /** Records with a better score than `best` that failed a final check. The outcome `overfit` gained far less on the holdout. */
  readonly dropped: readonly {
    readonly id: string;
    readonly idea: string;
    readonly outcome: string;
    readonly reason: string;
  }[];
  readonly endReason: string;
  readonly attemptCount: number;
  readonly spent: Spending;
}

/** Each final comparison is one more chance for noise to pass. */
const noGainsMax = 3;
/** Hidden cases often gain less than visible ones. A change of the visible score by this factor needs no counterpart. */
const unmatchedFactorMax = { exact: 1.02, noisy: 1.2 };

export const memberShape = {
  workers: z.array(z.object({ propose: aFunction })).optional(),
  parent: aFunction.optional(),
  signal: z.unknown().optional(),
};

/** Any agent can call it, also after the search has ended. @throws the error that stopped a worker, or the reason of `signal` */
export async function runSwarm<Candidate, Data>(
  swarm: Swarm,
  problem: SwarmProblem<Candidate, Data>,
  init: NoInfer<RunSwarmInit<Candidate, Data>> = {},
): Promise<SwarmResult<Candidate>> {
  checkOptions('runSwarm', init, { ...memberShape, holdout: aFunction.optional() });
  const { agent, view } = swarm;
  return takePart(swarm, problem, init, async (signal) => {
    const found = await chooseWinner(swarm, problem, init, signal);
    const { best, measured } = found;
    const vote: Partial<SwarmResult> =
      view.terms.byzantine && measured
        ? await certify(swarm, best, signal).then(
            (certificate) => ({ certificate }),
            (error: unknown) => ({ certificateFailure: toText(error) }),
          )
        : {};
    signal.throwIfAborted();
    if (vote.certificateFailure === undefined) await swarm.write({ kind: 'end', reason: 'concluded' });
    const verifiers = new Set(
      best.verdicts.filter(({ outcome }) => outcome === 'confirmed').map(({ node }) => node),
    );
    if (measured && best.node !== agent.node && best.author !== agent.did) verifiers.add(agent.node);
    return {
      ...found,
      ...vote,
      best: best as Attempt<Candidate>,
      isImproved: measured !== undefined && vote.certificateFailure === undefined,
      verifierCount: verifiers.size,
      endReason: view.endReason(Date.now())!,
      attemptCount: view.attemptCount,
      spent: view.spent,
    };
  });
}

async function chooseWinner(
  { agent, view }: Swarm,
  problem: SwarmProblem,
  init: RunSwarmInit,
  signal: AbortSignal,
): Promise<Pick<SwarmResult, 'best' | 'measured' | 'holdout' | 'dropped'>> {
  const { start } = view;
  const beats = (attempt: Attempt, other: Attempt) => view.gain(attempt.score, other.score) > 0;
  const hidden = init.holdout && {
    ...problem,
    score: (candidate: unknown, data: unknown) => init.holdout!(candidate, data),
  };
  const failed = new Map<Attempt, { outcome: string; reason: string }>();
  function passes(
    attempt: Attempt,
    where: string,
    { outcome, comparison, reason = describeNoGain(comparison) }: Assessment,
  ): boolean {
    signal.throwIfAborted();
    if (outcome !== 'confirmed') failed.set(attempt, { outcome, reason: `${where}: ${reason}` });
    return outcome === 'confirmed';
  }
  const listDropped = (best: Attempt) =>
    [...failed]
      .filter(([attempt]) => beats(attempt, best))
      .map(([{ id, idea }, why]) => ({ id, idea, ...why }));

  const records = view.records.filter(
    (record) => isTrusted(record, agent.node) || record.author === agent.did,
  );
  // While a false record led, nobody verified the honest attempts below it.
  const runnersUp = view.byClaim
    .filter((attempt) => view.terms.exact && !records.includes(attempt) && !beats(attempt, records[0]!))
    .filter(({ status }) => status === 'hypothesis' || status === 'local')
    .slice(0, 3);
  let finalists = [...view.lineage([...records, ...runnersUp])]
    .filter(
      (attempt) =>
        view.beats(attempt.score, start.score) && !beats(attempt, records[0]!) && !isRejected(attempt),
    )
    .sort((a, b) => view.gain(b.score, a.score));
  if (hidden !== undefined) {
    // A candidate that hard-codes the visible cases inherits its parent's gain. So each must beat the best before it.
    const rising = finalists.toSorted((a, b) => view.gain(a.score, b.score) || a.at - b.at);
    const suspects: Attempt[] = [];
    const slack = unmatchedFactorMax[view.terms.exact ? 'exact' : 'noisy'];
    finalists = [];
    for (const attempt of rising) {
      const against = finalists[0] ?? start;
      const held = await measureGain(view, hidden, attempt, against);
      const { before = 0, after = 0 } = held.comparison ?? {};
      // A hard-coded answer fixes the visible score, however much honest work builds on it.
      const isSuspect =
        suspects.some((other) => !beats(attempt, other) && view.lineage([attempt]).has(other)) ||
        isOverfit(
          { before: against.score, after: attempt.score },
          { before, after: view.gain(after, before) > 0 ? after : before },
          slack,
        );
      if (isSuspect) suspects.push(attempt);
      if (!passes(attempt, 'holdout', held)) continue;
      const reason = `holdout: its visible gain does not carry over (${show(before)} → ${show(after)}), so it may hard-code the visible cases`;
      if (isSuspect) failed.set(attempt, { outcome: 'overfit', reason });
      else finalists.unshift(attempt);
    }
  }
  let noGainCount = 0;
  for (const best of finalists) {
    const visible = await assess(view, problem, best, start);
    if (passes(best, 'final measurement', visible)) {
      const held = hidden && (await measureGain(view, hidden, best, start));
      if (held === undefined || passes(best, 'holdout', held)) {
        return { best, measured: visible.comparison, holdout: held?.comparison, dropped: listDropped(best) };
      }
    }
    if (failed.get(best)!.outcome === 'no-gain' && ++noGainCount === noGainsMax) break;
  }
  return { best: start, dropped: listDropped(start) };
}

const show = (score: number) => Number(score.toPrecision(6));

function describeNoGain(comparison: Comparison | undefined): string {
  if (comparison?.runs !== 1) return 'no gain beyond the noise';
  return `${show(comparison.after)} does not beat ${show(comparison.before)}`;
}

type Change = Pick<Comparison, 'before' | 'after'>;

/**
 * Whether the visible score changes by more than the square of the holdout's factor, as when one attempt joins a real
 * gain with a hard-coded answer. A score that starts at zero or changes its sign has no factor, and passes.
 */
function isOverfit(visible: Change, held: Change, slack: number): boolean {
  const sizeOf = ({ before, after }: Change) =>
    before === 0 ? Number.NaN : Math.abs(Math.log(after / before));
  return sizeOf(visible) > 2 * sizeOf(held) + Math.log(slack);
}
