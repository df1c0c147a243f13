/** The numbers by which a book of standings judges, and what may be set otherwise. */
import type { Did } from '../../protocol/brand.ts';

export const standingDefaults = {
  /** An outcome counts half after this long. Judgement: a week lets an agent that improved be found again. */
  halfLifeMs: 7 * 24 * 3_600_000,
  /**
   * A newcomer is taken to have done half of `priorStrength` tasks well: a mean of 0.5. High enough to be tried
   * where nobody proved good, low enough that changing one's name never pays for who has more than half right.
   */
  priorMean: 0.5,
  priorStrength: 2,
  /** What an outcome at one capability says about another, as the other's prior. Judgement. */
  transferShare: 0.5,
  /** What one other rater's outcomes about one agent may weigh together, in own outcomes. */
  raterWeightMax: 3,
  /**
   * Raters to whom no trust flows are the crowd: each weighs this share of an own outcome, and all of them
   * together as much as this many. So any number of invented raters weighs no more than two own outcomes.
   */
  crowdShare: 0.25,
  crowdWeightMax: 2,
  /** Good outcomes, net of bad ones, that may be luck: only what goes beyond makes trust flow. */
  luck: 1,
  /** Own outcomes that the first impression of a rater (half credible) is worth. */
  raterPriorStrength: 2,
  /** How often trust is computed again, at most. */
  trustIntervalMs: 60_000,
  /** Outcomes that are kept; newcomers beyond are refused until old ones fade. */
  outcomesMax: 100_000,
  /** Of one rater about one agent the newest so many are kept: they give the mean to 2 %. Older ones count until a restart. */
  outcomesPerPairMax: 500,
  /** How far one outcome moves the affinity of a pair. */
  affinityRate: 0.2,
} as const;

export interface StandingInit {
  /** Agents whose judgement counts fully: those of this node, and who the operator names. */
  readonly trusted: readonly Did[];
  readonly halfLifeMs?: number;
}
