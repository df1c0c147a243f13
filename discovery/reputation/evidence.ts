/** Evidence as two sums, of good and bad outcomes, that decay exponentially with a half-life. */

/** The decayed weights as of `atMs`. */
export interface ReputationEvidence {
  readonly good: number;
  readonly bad: number;
  readonly atMs: number;
}

export const noEvidence: ReputationEvidence = { good: 0, bad: 0, atMs: 0 };

/** What is left of a weight after `ageMs`. Negative ages count as none. */
export function fade(ageMs: number, halfLifeMs: number): number {
  return ageMs <= 0 ? 1 : 2 ** (-ageMs / halfLifeMs);
}

/** Add an outcome of `score` (0 to 1) that happened at `atMs`. The order of additions does not matter. */
export function addOutcome(
  known: ReputationEvidence,
  outcome: { readonly score: number; readonly atMs: number; readonly weight?: number },
  halfLifeMs: number,
): ReputationEvidence {
  const atMs = Math.max(known.atMs, outcome.atMs);
  const keep = fade(atMs - known.atMs, halfLifeMs);
  const weight = (outcome.weight ?? 1) * fade(atMs - outcome.atMs, halfLifeMs);
  return {
    good: known.good * keep + weight * outcome.score,
    bad: known.bad * keep + weight * (1 - outcome.score),
    atMs,
  };
}

/** Returns the sums decayed to `nowMs`. */
export function evidenceAt(known: ReputationEvidence, nowMs: number, halfLifeMs: number): ReputationEvidence {
  const keep = fade(nowMs - known.atMs, halfLifeMs);
  return { good: known.good * keep, bad: known.bad * keep, atMs: nowMs };
}
