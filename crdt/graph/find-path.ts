/** Shortest paths of relations, by a breadth-first search from both ends. */
import type { Did } from '../../protocol/brand.ts';
import { compareText } from '../../protocol/bytes.ts';
import type { Relation } from './graph-entity.ts';
import type { RelationKind } from './graph-entry.ts';
import type { GraphView } from './graph-view.ts';

/** Maximum path length. Heuristic: as long a path as a person can follow. */
const hopsMax = 8;
/** The relations that one search reads. From disk, that takes about half a second. */
const readMax = 50_000;

export interface Step {
  readonly from: string;
  readonly kind: RelationKind;
  readonly to: string;
  /** The provenance of the relation: its author and frame. */
  readonly author: Did;
  readonly epoch: string;
  readonly seq: number;
}

export interface PathOptions {
  readonly kinds?: readonly RelationKind[] | undefined;
  readonly hops?: number | undefined;
}

export interface FoundPath {
  readonly steps: readonly Step[] | undefined;
  /** The search stopped at a limit, so a path may exist although none was found. */
  readonly isCut: boolean;
}

interface Side {
  /** The end of a relation that points to this side's start. */
  readonly near: 'from' | 'to';
  readonly far: 'from' | 'to';
  readonly reachedBy: Map<string, Step | undefined>;
  frontier: readonly string[];
}

/** Ties go by id, so the path is the same everywhere. */
export function findPath(
  view: GraphView,
  from: string,
  to: string,
  { kinds, hops = hopsMax }: PathOptions = {},
): FoundPath {
  const forward: Side = {
    near: 'from',
    far: 'to',
    reachedBy: new Map([[from, undefined]]),
    frontier: [from],
  };
  const backward: Side = { near: 'to', far: 'from', reachedBy: new Map([[to, undefined]]), frontier: [to] };
  let readCount = 0;

  /** Returns false, and changes nothing, if the next level is too large. */
  function expand(side: Side): boolean {
    const steps: Step[] = [];
    for (const id of side === forward ? side.frontier : side.frontier.toSorted(compareText)) {
      const left = readMax - readCount - steps.length;
      const relations = view.store.relations.at(side.near, id, { kinds, limit: left + 1 });
      if (relations.length > left) return false;
      for (const step of relations.map(toStep).sort(compareSteps)) steps.push(step);
    }

    const frontier: string[] = [];
    for (const step of steps) {
      if (side.reachedBy.has(step[side.far])) continue;
      side.reachedBy.set(step[side.far], step);
      frontier.push(step[side.far]);
    }
    side.frontier = frontier;
    readCount += steps.length;
    return true;
  }

  const open = [forward, backward];
  for (let hop = 0; ; hop++) {
    const meeting = forward.frontier.find((id) => backward.reachedBy.has(id));
    if (meeting !== undefined) {
      return { steps: [...walk(forward, meeting).reverse(), ...walk(backward, meeting)], isCut: false };
    }
    if (forward.frontier.length === 0 || backward.frontier.length === 0) {
      return { steps: undefined, isCut: false };
    }
    if (hop >= Math.min(hops, hopsMax)) return { steps: undefined, isCut: true };

    open.sort((a, b) => a.frontier.length - b.frontier.length);
    while (open.length > 0 && !expand(open[0]!)) open.shift();
    if (open.length === 0) return { steps: undefined, isCut: true };
  }
}

function walk({ reachedBy, near }: Side, start: string): Step[] {
  const steps: Step[] = [];
  for (let step = reachedBy.get(start); step !== undefined; step = reachedBy.get(step[near])) {
    steps.push(step);
  }
  return steps;
}

function toStep({ author, body: { from, kind, to }, mark: { epoch, seq } }: Relation): Step {
  return { from, kind, to, author, epoch, seq };
}

function compareSteps(a: Step, b: Step): number {
  const byEnd = compareText(a.to, b.to) || compareText(a.author, b.author) || compareText(a.kind, b.kind);
  return byEnd || compareText(a.epoch, b.epoch) || a.seq - b.seq;
}
