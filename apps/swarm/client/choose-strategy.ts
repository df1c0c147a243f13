/** Gives workers that could all have the same idea, such as LLMs, different kinds of work and different parents. */
import { chooseDirection } from './choose.ts';
import { type Attempt, isRejected, type SwarmView } from './swarm-view.ts';
import type { Assignment, Strategy, Trail } from './types.ts';

interface Situation {
  readonly view: SwarmView;
  /** The choice of the parent rule. */
  readonly parent: Attempt;
  readonly strategies: readonly Strategy[];
  readonly trails: ReadonlyMap<string, Trail>;
  /** The assignments of this member's other workers. Traces arrive too late for workers that start together. */
  readonly running: readonly Assignment[];
  /** Whether an attempt may replace `parent`. */
  mayBuildOn(attempt: Attempt): boolean;
  random(): number;
}

const scannedMax = 200;
/** So many attempts without a record are a plateau. */
const plateauAttempts = 5;
/** A rewrite seldom wins at once, so it gets this many refinements. */
const childrenMax = 2;

export function chooseStrategy(situation: Situation): { assignment: Assignment; parent: Attempt } {
  const { view, parent, strategies, trails, running, mayBuildOn, random } = situation;
  const recent = view.attempts.slice(-scannedMax).filter((attempt) => !isRejected(attempt));
  const record = view.records[0]!;
  const isPlateau = recent.filter(({ at, isMerge }) => at > record.at && !isMerge).length >= plateauAttempts;
  const included = view.lineage([parent]);
  const parentOf = (attempt: Attempt) => view.find(attempt.parents[0]!) ?? view.start;
  const isGain = (attempt: Attempt) => view.beats(attempt.score, parentOf(attempt).score);
  const isTaken = (attempt: Attempt) => running.some(({ source }) => source === attempt);
  const isFree = (attempt: Attempt, strategy: Strategy) =>
    !isTaken(attempt) && !recent.some((other) => other.strategy === strategy && other.source === attempt.id);
  // Attempts that took another way than the parent, the best first.
  const rivals = recent
    .filter(
      (attempt) =>
        attempt.status !== 'failed' &&
        !attempt.isMerge &&
        !included.has(attempt) &&
        attempt.score !== parent.score,
    )
    .filter((attempt) => attempt.strategy === 'rewrite' || isGain(attempt))
    .sort((a, b) => view.gain(b.score, a.score));
  // Many scorers give an invalid program the score 0.
  const isBroken = (attempt: Attempt) =>
    attempt.status === 'failed' || (attempt.score === 0 && view.gain(0, parentOf(attempt).score) < 0);
  const sources = {
    refine: rivals.find(
      (rival) =>
        !isBroken(rival) &&
        !isTaken(rival) &&
        mayBuildOn(rival) &&
        recent.filter(({ parents }) => parents[0] === rival.id).length < childrenMax,
    ),
    rewrite: undefined,
    combine: rivals.find((rival) => rival.diff && !isBroken(rival) && isFree(rival, 'combine')),
    repair: recent
      .slice(-2 * plateauAttempts)
      .findLast(
        (attempt) =>
          attempt.diff &&
          attempt.output &&
          isBroken(attempt) &&
          attempt.strategy !== 'repair' &&
          isFree(attempt, 'repair'),
      ),
  };
  const possible = strategies.filter((strategy) => {
    const mayRefine = strategy === 'refine' && !isPlateau;
    return strategy === 'rewrite' || sources[strategy] !== undefined || mayRefine;
  });
  const options = possible.length > 0 ? possible : strategies;
  const countOf = (strategy: Strategy) =>
    running.filter((assignment) => assignment.strategy === strategy).length;
  const leastBusy = options.filter((option) => countOf(option) === Math.min(...options.map(countOf)));
  const drawn = chooseDirection(
    leastBusy.map((strategy) => trails.get(strategy) ?? { tried: 0, improved: 0 }),
    random,
  );
  // A search begins with the cheapest kind of change.
  const strategy = leastBusy[recent.length === 0 && trails.size === 0 ? 0 : drawn]!;
  const source =
    strategy === 'refine' && !isPlateau && countOf('refine') === 0 ? undefined : sources[strategy];
  const wanted = source && { refine: source, repair: parentOf(source) }[strategy as string];
  return {
    assignment: { strategy, source, isPlateau },
    parent: wanted && mayBuildOn(wanted) ? wanted : parent,
  };
}
