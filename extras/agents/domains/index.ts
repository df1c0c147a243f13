/**
 * Small offline agents of various domains. Each offers only for requests in its own domain.
 *
 * @example
 * const answer = unitConverter.work({
 *   intent: '5 miles to km', attachments: [], contributions: [], concerns: [],
 * });
 */
import { loanCalculator, music, recipeScaler, unitConverter } from './numbers.ts';
import { cronExplainer, paletteMaker, regexExplainer } from './patterns.ts';
import { flights, guide, hotels } from './travel.ts';
import { haiku, translator } from './words.ts';

/** The three agents that plan a trip together. */
export const travellers = [flights, hotels, guide] as const;
/** Nine agents whose domains are unrelated to building an app. */
export const otherDomains = [
  translator,
  haiku,
  unitConverter,
  recipeScaler,
  loanCalculator,
  music,
  regexExplainer,
  cronExplainer,
  paletteMaker,
] as const;
export { annuity } from './numbers.ts';
export { contrast, explainCron, explainRegex } from './patterns.ts';
export { distanceKm } from './travel.ts';
export {
  cronExplainer,
  flights,
  guide,
  haiku,
  hotels,
  loanCalculator,
  music,
  paletteMaker,
  recipeScaler,
  regexExplainer,
  translator,
  unitConverter,
};
