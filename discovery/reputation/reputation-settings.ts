/** The parameters of the reputation table, and its options. */
import type { Did } from '../../protocol/brand.ts';

export const reputationDefaults = {
  /** The half-life of an outcome's weight. Heuristic: a week lets an agent that has improved recover its ranking. */
  halfLifeMs: 7 * 24 * 3_600_000,
  /**
   * The prior of a new agent: `priorStrength` outcomes with a mean of 0.5. That is high enough to be tried when no
   * agent has a good record, and low enough that an agent above 50% gains nothing from a new identity.
   */
  priorMean: 0.5,
  priorStrength: 2,
  /** The weight of an outcome at one capability in the prior of the agent's other capabilities. A heuristic value. */
  transferShare: 0.5,
  /** Maximum total weight of one remote rater's outcomes about one agent, in units of local outcomes. */
  raterWeightMax: 3,
  /**
   * Sybil resistance: an outcome from an untrusted rater weighs `crowdShare` of a local one, and all such raters
   * together weigh at most `crowdWeightMax` local outcomes.
   */
  crowdShare: 0.25,
  crowdWeightMax: 2,
  /** The number of net good outcomes attributed to luck. Only the excess earns trust. */
  luck: 1,
  /** The weight of a rater's initial credibility of 0.5, in local outcomes. */
  raterPriorStrength: 2,
  /** Minimum interval between recomputations of trust. */
  trustIntervalMs: 60_000,
  /** Maximum number of stored outcomes. Further outcomes are rejected until old outcomes expire. */
  outcomesMax: 100_000,
  /** Newest outcomes stored per rater and agent, which give the mean to within 2%. Older ones count until a restart. */
  outcomesPerPairMax: 500,
  /** How far one outcome moves the affinity of a pair. */
  affinityRate: 0.2,
} as const;

export interface ReputationInit {
  /** Agents whose ratings have full weight: this node's own, and those that the operator lists. */
  readonly trusted: readonly Did[];
  readonly halfLifeMs?: number;
}
