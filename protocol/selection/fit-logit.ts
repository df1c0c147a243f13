/** Fits a conditional logit model: of several alternatives, each is the right one with odds of exp(features · weights). */

export interface Alternative {
  /** The nonzero features, each as its position among the weights and its value. */
  readonly features: readonly (readonly [number, number])[];
  /** This alternative is the right one, or one of several that may be. */
  readonly mayBeRight: boolean;
}

export interface Example {
  readonly weight: number;
  readonly alternatives: readonly Alternative[];
}

/** A normal prior for one weight, and the least value that it may take. */
export interface Prior {
  readonly mean: number;
  readonly deviation: number;
  readonly min?: number;
}

const stepsMax = 12;
const sweepsPerStep = 40;
const tolerance = 0.002;
/** Newton's method overshoots while predictions are near 0 or 1. */
const stepMax = 1;

/** The most probable weights, by Newton's method. Each step solves its bounded linear system by Gauss-Seidel sweeps. */
export function fitLogit(examples: readonly Example[], priors: readonly Prior[]): readonly number[] {
  const weights = priors.map(({ mean }) => mean);
  const count = weights.length;
  for (let step = 0; step < stepsMax; step++) {
    const gradient = priors.map(({ mean, deviation }, at) => (mean - weights[at]!) / deviation ** 2);
    const curvature = new Float64Array(count * count);
    for (const [at, { deviation }] of priors.entries()) curvature[at * count + at] = 1 / deviation ** 2;
    for (const example of examples) addDerivatives(example, weights, gradient, curvature);
    const change = new Float64Array(count);
    for (let sweep = 0; sweep < sweepsPerStep; sweep++) {
      for (let at = 0; at < count; at++) {
        let rest = gradient[at]!;
        for (let other = 0; other < count; other++) rest -= curvature[at * count + other]! * change[other]!;
        const lowest = (priors[at]!.min ?? -Infinity) - weights[at]!;
        change[at] = Math.max(lowest, change[at]! + rest / curvature[at * count + at]!);
      }
    }
    const largest = Math.max(...change.map(Math.abs));
    for (let at = 0; at < count; at++) weights[at]! += change[at]! / Math.max(1, largest / stepMax);
    if (largest < tolerance) break;
  }
  return weights;
}

/** The probability of each alternative. */
export function predictLogit(alternatives: readonly Alternative[], weights: readonly number[]): number[] {
  let total = 0;
  const odds = alternatives.map(({ features }) => {
    let score = 0;
    for (const feature of features) score += weights[feature[0]]! * feature[1];
    total += Math.exp(score);
    return Math.exp(score);
  });
  return odds.map((odd) => odd / total);
}

function addDerivatives(
  { weight, alternatives }: Example,
  weights: readonly number[],
  gradient: number[],
  curvature: Float64Array,
): void {
  const count = weights.length;
  const shares = predictLogit(alternatives, weights);
  const right = shares.reduce((sum, share, at) => (alternatives[at]!.mayBeRight ? sum + share : sum), 0);
  const expected = new Float64Array(count);
  for (let at = 0; at < alternatives.length; at++) {
    const { features, mayBeRight } = alternatives[at]!;
    const share = shares[at]!;
    for (const feature of features) {
      expected[feature[0]]! += share * feature[1];
      const shareAmongRight = mayBeRight ? share / right : 0;
      gradient[feature[0]]! += weight * feature[1] * (shareAmongRight - share);
      for (const other of features) {
        curvature[feature[0] * count + other[0]]! += weight * share * feature[1] * other[1];
      }
    }
  }
  for (let row = 0; row < count; row++) {
    for (let column = 0; column < count && expected[row] !== 0; column++) {
      curvature[row * count + column]! -= weight * expected[row]! * expected[column]!;
    }
  }
}
