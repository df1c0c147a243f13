/**
 * Follows a question through sources and holders. Each new fact is looked up in the sources. It is also matched at every
 * holder, and those that stand out are asked for their facts. It ends when nobody has anything new, or at a limit.
 */

import type { Did } from '../../../../protocol/brand.ts';
import { factsMax, type PooledFact } from '../../../../protocol/job/messages.ts';
import type { Pooling } from '../../../../protocol/job/pooling.ts';
import { strongMatch } from '../../../sources/follow/match-clue.ts';

export interface Holder {
  readonly agent: Did;
  readonly name: string;
}

export interface ClueComponents<One extends Holder> {
  readonly holders: readonly One[];
  /** The holder's score for each of these facts, or for the question if there is none. */
  match(holder: One, clues: readonly PooledFact[], pooled: readonly PooledFact[]): Promise<readonly number[]>;
  /** The holder's new facts. It never rejects. `count` holders are asked at this time. */
  ask(holder: One, pooled: readonly PooledFact[], count: number): Promise<readonly PooledFact[]>;
  /**
   * Searches the sources for what the facts from position `from` on lead to. Each result has its `clue`. The search
   * costs no LLM call.
   */
  search(facts: readonly PooledFact[], from: number): Promise<readonly PooledFact[]>;
  /** How many more holders the budget and the time allow. */
  countAffordable(): number;
  onRecruited?(holder: One, clue: PooledFact | undefined): void;
  onRound?: ((pooling: Pooling) => void) | undefined;
}

/** A first clue, like the question. It has `scores`, one for each holder, if the sources have already been asked about it. */
export interface Seed<One> {
  readonly fact: PooledFact;
  readonly scores?: ReadonlyMap<One, number>;
}

export interface Recruit<One> {
  readonly holder: One;
  /** The position of the fact that leads to the holder. Without it, the question does. */
  readonly clue: number | undefined;
  readonly score: number;
}

/** With the plan and the answer, a job makes at most 25 LLM calls. */
const asksMax = 23;
// The numbers were chosen on the tasks of HiddenBench that have an odd id.
export const scoreMin = 0.75;
const shareOfBestMin = 0.3;
/** A question that matches better than this has many clues itself, so one shared word is not enough. */
const strongScore = 8;
/** A fact that shares a person's full name with a note is followed even then. */
const fullNameScore = 4;
/** A holder must exceed the score at this rank by this factor, so that a word which many notes contain recruits nobody. */
const crowd = { question: { rank: 16, factor: 1 }, fact: { rank: 4, factor: 1.25 } } as const;
const roundSize = { first: 12, later: 6 } as const;
/** The clues of a weak fact are followed after the clues of a strong fact. */
const inheritedExponent = 0.5;

export async function followClues<One extends Holder>(
  parts: ClueComponents<One>,
  seeds: readonly Seed<One>[] = [],
) {
  const { holders } = parts;
  const facts: PooledFact[] = [];
  const strengths: number[] = [];
  const waiting = new Map<One, Recruit<One>>();
  /** The recruited holders whose facts did not fit. */
  const cut: Recruit<One>[] = [];
  /** The facts that match too many holders equally, and the holders that were asked in vain. */
  const crowded = new Set<number>();
  const fruitless: Recruit<One>[] = [];
  let askedCount = 0;
  let bestScore = 0;

  function add(found: readonly PooledFact[], clue: number | undefined, strength: number): boolean {
    const fresh = found.filter(({ text }) => !facts.some((known) => known.text === text));
    for (const fact of fresh.slice(0, factsMax - facts.length)) {
      facts.push({ ...fact, ...(clue !== undefined && { clue }) });
      strengths.push(strength);
    }
    return fresh.every(({ text }) => facts.some((known) => known.text === text));
  }

  function recruit(scores: readonly number[], clue: number | undefined): void {
    const ranked = scores.toSorted((a, b) => b - a);
    const { rank, factor } = clue === undefined ? crowd.question : crowd.fact;
    const floor = Math.max(scoreMin, clue === undefined ? 0 : shareOfBestMin * ranked[0]!);
    if (clue === undefined) bestScore = ranked[0]!;
    else if (ranked[0]! >= strongMatch && ranked[0]! <= factor * (ranked[rank] ?? 0)) crowded.add(clue);
    for (const [at, holder] of holders.entries()) {
      if (scores[at]! < floor || scores[at]! <= factor * (ranked[rank] ?? 0)) continue;
      const score = scores[at]! * (clue === undefined ? 1 : strengths[clue]!);
      const isNamed = clue !== undefined && scores[at]! >= fullNameScore;
      const isWorthAsking = isNamed || score >= (bestScore - strongScore) / 2;
      if (isWorthAsking && score > (waiting.get(holder)?.score ?? 0)) {
        waiting.set(holder, { holder, clue, score });
      }
    }
  }

  async function follow(from: number): Promise<void> {
    const clues = facts.slice(from);
    const [scores, passages] = await Promise.all([
      Promise.all(holders.map((holder) => parts.match(holder, clues, facts))),
      parts.search([...facts], from),
    ]);
    for (const at of clues.length === 0 ? [0] : clues.keys()) {
      const clueScores = scores.map((holderScores) => holderScores[at] ?? 0);
      const clueIndex = clues.length === 0 ? undefined : from + at;
      recruit(clueScores, clueIndex);
    }
    for (const found of passages) add([found], found.clue, strengths[found.clue!]!);
  }

  await follow(0);
  for (const { fact, scores } of seeds) {
    add([fact], fact.clue, 1);
    recruit(
      holders.map((holder) => scores?.get(holder) ?? 0),
      facts.findIndex(({ text }) => text === fact.text),
    );
  }
  for (let followed = seeds.every(({ scores }) => scores) ? facts.length : 0; ;) {
    const size = askedCount === 0 ? roundSize.first : roundSize.later;
    const room = Math.min(size, asksMax - askedCount, factsMax - facts.length, parts.countAffordable());
    const round = [...waiting.values()].sort((a, b) => b.score - a.score).slice(0, Math.max(0, room));
    askedCount += round.length;
    parts.onRound?.({ facts, asking: round.map(({ holder, clue }) => ({ name: holder.name, clue })) });
    const replies = await Promise.all(
      round.map(({ holder, clue }) => {
        waiting.delete(holder);
        parts.onRecruited?.(holder, facts[clue ?? -1]);
        return parts.ask(holder, [...facts], round.length);
      }),
    );
    for (const [at, roundEntry] of round.entries()) {
      const strength = Math.min(1, roundEntry.score / bestScore) ** inheritedExponent;
      if (!add(replies[at]!, roundEntry.clue, strength)) cut.push(roundEntry);
    }
    fruitless.push(...round.filter((_, at) => replies[at]!.length === 0));
    if (followed === facts.length && round.length === 0) break;
    const from = followed;
    followed = facts.length;
    if (from < followed) await follow(from);
  }
  const unfollowed = [...cut, ...waiting.values()].sort((a, b) => b.score - a.score);
  return { facts, askedCount, unfollowed, crowded, fruitless };
}
