/** Tails and quantiles of the normal, chi-squared and Student's t distributions, from jStat. */
import jStat from 'jstat';

/** P(Z > z) for the standard normal distribution. */
export function normalTail(z: number): number {
  return jStat.normal.cdf(-z, 0, 1);
}

export function normalQuantile(share: number): number {
  return jStat.normal.inv(share, 0, 1);
}

/** P(X > x) for the chi-squared distribution. */
export function chiSquaredTail(x: number, degrees: number): number {
  return x <= 0 ? 1 : 1 - jStat.chisquare.cdf(x, degrees);
}

/** P(|T| >= |t|), the p-value of a two-sided t-test. */
export function studentTails(t: number, degrees: number): number {
  return betaShare(degrees / (degrees + t * t), degrees / 2, 0.5);
}

export function studentQuantile(share: number, degrees: number): number {
  return jStat.studentt.inv(share, degrees);
}

/** The regularised incomplete beta function (DLMF 8.17.22). jStat's own stops after seven digits. */
function betaShare(x: number, a: number, b: number): number {
  if (x <= 0 || x >= 1) return x <= 0 ? 0 : 1;
  // The continued fraction converges quickly only on this side of the mean.
  if (x > (a + 1) / (a + b + 2)) return 1 - betaShare(1 - x, b, a);
  let fraction = 1;
  for (let m = 50 + Math.ceil(Math.sqrt(a + b)); m >= 1; m--) {
    const evenNumerator = m * (b - m) * x;
    const even = evenNumerator / ((a + 2 * m - 1) * (a + 2 * m));
    const oddNumerator = -(a + m) * (a + b + m) * x;
    const odd = oddNumerator / ((a + 2 * m) * (a + 2 * m + 1));
    fraction = 1 + even / (1 + odd / fraction);
  }
  const factor = Math.exp(a * Math.log(x) + b * Math.log1p(-x) - jStat.betaln(a, b));
  return factor / (a * (1 - ((a + b) * x) / (a + 1) / fraction));
}
