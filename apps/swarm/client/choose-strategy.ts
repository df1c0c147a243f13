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
  const recent = view.attempts.slice(-scannedMax).filter((one) => !isRejected(one));
  const record = view.records[0]!;
  const isPlateau = recent.filter(({ at, isMerge }) => at > record.at && !isMerge).length >= plateauAttempts;
  const included = view.lineage([parent]);
  const parentOf = (one: Attempt) => view.find(one.parents[0]!) ?? view.start;
  const isGain = (one: Attempt) => view.beats(one.score, parentOf(one).score);
  const isTaken = (one: Attempt) => running.some(({ source }) => source === one);
  const isFree = (one: Attempt, strategy: Strategy) =>
    !isTaken(one) && !recent.some((other) => other.strategy === strategy && other.source === one.id);
  // Attempts that took another way than the parent, the best first.
  const rivals = recent
    .filter(
      (one) => one.status !== 'failed' && !one.isMerge && !included.has(one) && one.score !== parent.score,
    )
    .filter((one) => one.strategy === 'rewrite' || isGain(one))
    .sort((a, b) => view.gain(b.score, a.score));
  // Many scorers give an invalid program the score 0.
  const isBroken = (one: Attempt) =>
    one.status === 'failed' || (one.score === 0 && view.gain(0, parentOf(one).score) < 0);
  const sources = {
    refine: rivals.find(
      (one) =>
        !isBroken(one) &&
        !isTaken(one) &&
        mayBuildOn(one) &&
        recent.filter(({ parents }) => parents[0] === one.id).length < childrenMax,
    ),
    rewrite: undefined,
    combine: rivals.find((one) => one.diff && !isBroken(one) && isFree(one, 'combine')),
    repair: recent
      .slice(-2 * plateauAttempts)
      .findLast(
        (one) =>
          one.diff && one.output && isBroken(one) && one.strategy !== 'repair' && isFree(one, 'repair'),
      ),
  };
  const possible = strategies.filter(
    (one) => one === 'rewrite' || sources[one] !== undefined || (one === 'refine' && !isPlateau),
  );
  const options = possible.length > 0 ? possible : strategies;
  const countOf = (strategy: Strategy) => running.filter((one) => one.strategy === strategy).length;
  const leastBusy = options.filter((one) => countOf(one) === Math.min(...options.map(countOf)));
  const drawn = chooseDirection(
    leastBusy.map((one) => trails.get(one) ?? { tried: 0, improved: 0 }),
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
