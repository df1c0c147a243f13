/** A worker's loop: it reads the attempts and traces of the others, makes an attempt, and publishes it. */

import type { SensedMark } from '../../../client/graph/index.ts';
import { makeId } from '../../../client/internal.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import { addSpending, type Spending } from '../../jobs/job/index.ts';
import { chooseDirection, chooseParent, type ParentRule } from './choose.ts';
import { chooseStrategy } from './choose-strategy.ts';
import { medianOf } from './compare.ts';
import { type EntryOf, parentsMax } from './entries.ts';
import { isSameScore, toOutput, toText } from './measure.ts';
import { isFar, marginOf, openRuns, scoreOf } from './runs.ts';
import { type Attempt, isRejected, isTrusted, type SwarmView } from './swarm-view.ts';
import type { Assignment, Proposal, SwarmProblem, SwarmWorker, Trail } from './types.ts';

/** The operations of the mesh that a worker needs. */
export interface WorkerPort {
  readonly view: SwarmView;
  readonly agent: { readonly name: string; readonly node: string };
  write(entry: EntryOf<'attempt'>): Promise<string>;
  deposit(place: string, kind: keyof Trail, halfLifeMs: number): Promise<void>;
  sense(): Promise<readonly SensedMark[]>;
  /** Resolves when no attempt that is known now waits for a verifier. */
  verified(): Promise<void>;
}

export interface WorkerInit {
  readonly problem: SwarmProblem;
  readonly worker: SwarmWorker;
  readonly signal: AbortSignal;
  /** Asked before each attempt. */
  mayStart(): boolean;
  onPublished?(): void;
  readonly parent?: ParentRule | undefined;
  readonly random?: (() => number) | undefined;
}

const poolSize = 8;
const relatedMax = 12;
/** Bounds the work for one attempt, however long the search is. */
const scannedMax = 200;
const errorsMax = 3;
/** Traces fade with the pace of the search: their half-life is the time of this many attempts of one worker. */
export const halfLifeAttempts = 16;
/** After this many runs, a member checks that its machine has kept its speed. A clearly worse time makes it check sooner. */
const speedCheckRuns = { usual: 15, doubtful: 4 };
const stoppedText = 'It was stopped before its end.';
const unusableMs = 60_000;
/** The current assignments of each member's workers. */
const assignments = new WeakMap<SwarmView, Set<Assignment>>();
const noTrail: Trail = { tried: 0, improved: 0 };

/** The traces of the parents, the directions or the strategies, by name. */
export function readTrails(
  marks: readonly SensedMark[],
  what: 'parent' | 'direction' | 'strategy',
): Map<string, Trail> {
  const trails = new Map<string, Trail>();
  for (const { location, kind, amount } of marks) {
    const name = location.slice(what.length + 1);
    if (location.startsWith(`${what}/`) && Object.hasOwn(noTrail, kind)) {
      trails.set(name, { ...(trails.get(name) ?? noTrail), [kind]: Math.max(0, amount) });
    }
  }
  return trails;
}

/** @throws AmpError AMP-1522 if the worker fails several times in a row, or the reason of `signal` */
export async function makeAttempts(port: WorkerPort, init: WorkerInit): Promise<void> {
  const { problem, worker, signal, parent: rule = chooseParent, random = Math.random } = init;
  const { view } = port;
  const { data, exact } = view.terms;
  const directions = worker.directions?.(data) ?? [];
  const shorten = (direction: string) => oneLine(direction, 100);
  const places = directions.map(shorten);
  const runs = openRuns(view, problem);
  const running = assignments.get(view) ?? new Set<Assignment>();
  assignments.set(view, running);
  const usable = new WeakSet<Attempt>();
  /** Attempts that this worker could not fetch or reproduce, and authors of unverified ones, with the time of that. */
  const unusable = new Map<string, number>();
  const isAvoided = (key: string) => Date.now() - (unusable.get(key) ?? -Infinity) < unusableMs;
  /** Own improvements, which the best attempt may lack. */
  const gains = new Set<Attempt>();
  // The workers themselves may have slowed the machine down since the start was measured.
  let doubtAgeMax = 0;
  let ownBest: Attempt | undefined;
  // Until it has made an attempt, a worker guesses its pace from the time of a measurement.
  let paceMs = Math.max(100, view.terms.leaseMs - 60_000);
  const mark = (place: string, kind: keyof Trail) =>
    port.deposit(place, kind, Math.round(Math.min(86_400_000, 100 + paceMs * halfLifeAttempts)));

  /** A worker can check an exact score itself, so it need not wait for the verifiers. */
  const isCredible = (attempt: Attempt, isChecked = exact) =>
    !isAvoided(attempt.id) &&
    (isTrusted(attempt, port.agent.node) ||
      (isChecked &&
        !isRejected(attempt) &&
        view.countFalseReports(attempt.author) === 0 &&
        !isAvoided(attempt.author)));

  function listPool(): Attempt[] {
    const pool: Attempt[] = [];
    for (const attempt of exact ? view.byClaim : view.records) {
      if (attempt.score === pool.at(-1)?.score || !isCredible(attempt)) continue;
      pool.push(attempt);
      if (pool.length === poolSize) break;
    }
    return pool;
  }

  async function findParent(marks: readonly SensedMark[]) {
    const trails = readTrails(marks, 'parent');
    for (;;) {
      const best = listPool();
      const options = best.map(({ id, score, status }) => ({
        score,
        isVerified: status === 'verified',
        ...(trails.get(id) ?? noTrail),
      }));
      const chosen = best[rule(options, random)];
      if (chosen === undefined) {
        throw new AmpError(
          'AMP-2405',
          `The rule "parent" must return an index from 0 to ${best.length - 1}.`,
        );
      }
      const { strategies = [] } = worker;
      const { parent, assignment } =
        strategies.length === 0
          ? { parent: chosen, assignment: undefined }
          : chooseStrategy({
              view,
              strategies,
              random,
              parent: chosen,
              running: [...running],
              trails: readTrails(marks, 'strategy'),
              // The user's own rule has the last word.
              mayBuildOn: (attempt) => init.parent === undefined && isCredible(attempt, true),
            });
      if (assignment !== undefined) running.add(assignment);
      if (usable.has(parent)) return { parent, best, assignment };
      try {
        await problem.fetch?.(parent.candidate);
        const score = (await runs.fill(parent, signal)).at(-1)!;
        if (exact && !isSameScore(score, parent.score)) {
          runs.forget(parent);
          throw new Error(`it scores ${score} here, not ${parent.score}`);
        }
        usable.add(parent);
        return { parent, best, assignment };
      } catch (error) {
        running.delete(assignment!);
        signal.throwIfAborted();
        if (parent === view.start) {
          throw new AmpError('AMP-1522', `The start fails on this machine: ${toText(error)}`);
        }
        unusable.set(parent.id, Date.now()).set(parent.author, Date.now());
      }
    }
  }

  /** One run. It only decides whether the verifiers look at the attempt. */
  async function estimate(candidate: unknown, parent: Attempt) {
    let output: string | undefined;
    const onOutput = (text: string) => {
      output = toOutput(text);
    };
    try {
      const measured = await scoreOf(problem, candidate, data, { signal, onOutput });
      if (exact) return { measured, outcome: { candidate, output, score: measured } };
      const known = await runs.fill(parent, signal);
      const isDoubtful = view.gain(measured, medianOf(known)) < 0 && isFar(view, known, measured);
      const ageMax = isDoubtful ? doubtAgeMax : speedCheckRuns.usual;
      if (isDoubtful) doubtAgeMax = speedCheckRuns.doubtful;
      const reference = await runs.refresh(parent, ageMax, signal).catch(() => known);
      return {
        measured,
        outcome: { candidate, output, score: runs.rescale(parent.score, reference, measured) },
      };
    } catch (error) {
      return { outcome: { output, failure: signal.aborted ? stoppedText : toText(error) } };
    }
  }

  /** Returns whether the proposal is better than its parent. */
  async function publish(
    proposal: Proposal,
    parent: Attempt,
    more: Partial<EntryOf<'attempt'>>,
  ): Promise<boolean> {
    const { candidate, idea, lesson, diff, failure = 'The worker returned no candidate.' } = proposal;
    const { measured, outcome } =
      candidate === undefined
        ? { measured: undefined, outcome: { failure: toText(failure) } }
        : await estimate(candidate, parent);
    const id = await port.write({
      kind: 'attempt',
      nonce: makeId(),
      worker: port.agent.name,
      parents: [...new Set([parent.id, ...(proposal.parents ?? [])])].slice(0, parentsMax),
      idea: toText(idea || more.direction || 'No idea was given.'),
      lesson: lesson && toText(lesson),
      diff,
      ...outcome,
      ...more,
    });
    const attempt = view.find(id)!;
    const isGain = view.beats(attempt.claimed, parent.score);
    if (measured !== undefined) runs.add(attempt, measured);
    usable.add(attempt);
    if (view.gain(attempt.claimed, (ownBest ?? attempt).claimed) >= 0) ownBest = attempt;
    if (isGain && problem.merge !== undefined) gains.add(attempt);
    return isGain;
  }

  /** Whether its gain is too large to be noise. A merge costs a run. */
  function standsOut({ claimed, parents }: Attempt): boolean {
    const parent = view.find(parents[0]!)!;
    const known = runs.of(parent);
    return (
      known.length === 0 ||
      view.gain(claimed, parent.score) / Math.abs(parent.score) >
        (2 * marginOf(known)) / Math.abs(medianOf(known))
    );
  }

  /**
   * Of improvements that were made in parallel, only one becomes the best. The authors of the other improvements
   * merge them into the best. A worker waits for the verifiers only if it has nothing else to do.
   */
  async function mergeGains(isLast: boolean): Promise<void> {
    for (const own of gains) {
      if (isLast) await port.verified();
      const best = view.best(port.agent.node);
      const isUndecided = own.status === 'hypothesis' && view.beats(own.claimed, best.score);
      if (view.lineage([best]).has(own) || (isUndecided && !isLast)) continue;
      gains.delete(own);
      const isUnremarkable = () => !exact && !standsOut(own);
      if (isRejected(own) || isUnremarkable() || view.lineage([own]).has(best)) continue;
      const merged = await (async () => problem.merge?.(best.candidate, own.candidate))().catch(
        (error: unknown) => ({ failure: toText(error) }),
      );
      signal.throwIfAborted();
      if (merged !== undefined) {
        await publish({ idea: own.idea, ...merged, parents: [own.id] }, best, { isMerge: true });
      }
    }
  }

  for (let count = 1, errorCount = 0; !signal.aborted && init.mayStart(); count += 1) {
    const startedAtMs = Date.now();
    const marks = await port.sense();
    const { parent, best, assignment } = await findParent(marks);
    const trails = readTrails(marks, 'direction');
    let direction =
      directions[
        chooseDirection(
          places.map((place) => trails.get(place) ?? noTrail),
          random,
        )
      ];
    const markAll = (kind: keyof Trail) =>
      Promise.all([
        mark(`parent/${parent.id}`, kind),
        assignment && mark(`strategy/${assignment.strategy}`, kind),
        direction && mark(`direction/${shorten(direction)}`, kind),
      ]);
    const marked = markAll('tried');
    const isNear = (attempt: Attempt) =>
      Number(attempt.parents[0] === parent.id || (!!direction && attempt.direction === direction));
    const related = view.attempts
      .slice(-scannedMax)
      .reverse()
      .sort((a, b) => isNear(b) - isNear(a))
      .slice(0, relatedMax);
    let spent: Spending | undefined;
    let proposal: Proposal;
    try {
      proposal = {
        ...(await worker.propose({
          data,
          best,
          ownBest,
          related,
          direction,
          assignment,
          trails,
          random,
          signal,
          parent: { ...parent, candidate: structuredClone(parent.candidate) },
          async announce(chosen) {
            const others = readTrails(await port.sense(), 'direction');
            direction = chosen;
            await mark(`direction/${shorten(chosen)}`, 'tried');
            return others;
          },
          spend(used) {
            spent = addSpending(spent ?? {}, used);
          },
        })),
      };
      errorCount = 0;
    } catch (error) {
      if (spent === undefined && signal.aborted) running.delete(assignment!);
      if (spent === undefined) signal.throwIfAborted();
      errorCount += 1;
      proposal = { failure: signal.aborted ? stoppedText : toText(error) };
    }
    const isGain = await publish(proposal, parent, {
      direction: direction && shorten(direction),
      strategy: assignment?.strategy,
      source: assignment?.source?.id,
      spent,
    }).finally(() => running.delete(assignment!));
    init.onPublished?.();
    await marked;
    paceMs += (Date.now() - startedAtMs - paceMs) / Math.min(count, halfLifeAttempts);
    if (isGain) await markAll('improved');
    if (errorCount >= errorsMax) {
      throw new AmpError('AMP-1522', `The worker failed ${errorsMax} times in a row: ${proposal.failure}`);
    }
    if (isGain && !exact) await port.verified();
    await mergeGains(false);
  }
  if (!signal.aborted) await mergeGains(true);
}
