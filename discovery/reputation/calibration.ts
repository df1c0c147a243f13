/**
 * Calibrates an agent's self-reported confidence. Past (confidence, outcome) pairs are stored in ten bins. A new
 * confidence is mapped to the outcomes of nearby bins, shrunk toward a cautious prior while evidence is scarce.
 *
 * @see Brier 1950, Verification of forecasts expressed in terms of probability
 */
import { addOutcome, evidenceAt, noEvidence, type ReputationEvidence } from './evidence.ts';

const binCount = 10;
/**
 * The weight of a neighbouring bin, per bin of distance. Heuristic: confidences of 0.8 and 0.9 mean nearly the same.
 */
const neighbourShare = 0.5;
/** The weight of the prior, in outcomes. */
const priorStrength = 2;
/** An unknown agent's confidence moves the estimate only half as far from 0.5 as it claims. */
const strangerShare = 0.5;

/** How good forecasts were: mean squared error, 0 best, 0.25 for saying 0.5 always, 1 worst. */
export interface BrierScores {
  readonly raw: number;
  readonly calibrated: number;
  /** The number of outcomes behind the scores, after time decay. */
  readonly weight: number;
}

export class ConfidenceCalibration {
  readonly #bins: ReputationEvidence[] = Array.from({ length: binCount }, () => noEvidence);
  readonly #halfLifeMs: number;
  readonly #parent: ConfidenceCalibration | undefined;
  #rawError: ReputationEvidence = noEvidence;
  #calibratedError: ReputationEvidence = noEvidence;

  /** `parent` is the calibration over all of the agent's capabilities, which serves as this one's prior. */
  constructor(halfLifeMs: number, parent?: ConfidenceCalibration) {
    this.#halfLifeMs = halfLifeMs;
    this.#parent = parent;
  }

  /** Records that confidence `raw` led to `score`. The forecast error is measured before the outcome is learned. */
  learn(raw: number, score: number, atMs: number): void {
    const calibrated = this.calibrate(raw, atMs);
    const errorOf = (claim: number) => ({ score: (claim - score) ** 2, atMs });
    this.#rawError = addOutcome(this.#rawError, errorOf(raw), this.#halfLifeMs);
    this.#calibratedError = addOutcome(this.#calibratedError, errorOf(calibrated), this.#halfLifeMs);
    const bin = binOf(raw);
    this.#bins[bin] = addOutcome(this.#bins[bin]!, { score, atMs }, this.#halfLifeMs);
  }

  /** Returns the calibrated probability of success for a reported confidence. */
  calibrate(raw: number, nowMs: number): number {
    const prior = this.#parent?.calibrate(raw, nowMs) ?? 0.5 + (raw - 0.5) * strangerShare;
    let good = prior * priorStrength;
    let total = priorStrength;
    for (let bin = 0; bin < binCount; bin++) {
      const known = evidenceAt(this.#bins[bin]!, nowMs, this.#halfLifeMs);
      const share = neighbourShare ** Math.abs(bin - binOf(raw));
      good += known.good * share;
      total += (known.good + known.bad) * share;
    }
    return good / total;
  }

  brier(nowMs: number): BrierScores {
    const raw = evidenceAt(this.#rawError, nowMs, this.#halfLifeMs);
    const calibrated = evidenceAt(this.#calibratedError, nowMs, this.#halfLifeMs);
    const weight = raw.good + raw.bad;
    if (weight === 0) return { raw: 0, calibrated: 0, weight: 0 };
    return { raw: raw.good / weight, calibrated: calibrated.good / weight, weight };
  }
}

function binOf(raw: number): number {
  return Math.min(binCount - 1, Math.max(0, Math.floor(raw * binCount)));
}
