/**
 * Detects English requests to build software: a verb of making or wanting with an app as its object ("build a booking
 * tool"), or just the noun phrase ("a shop system for our bakery"). Requests about existing software ("why is my app
 * slow") do not match.
 */

const thing =
  '(?:apps?|applications?|software|saas|programs?|websites?|web ?(?:sites?|apps?|shops?|pages?)|online shops?|platforms?|portals?|systems?|tools?|crm|erp|cms|trackers?|dashboards?|marketplaces?|intranets?)';
/** Matches up to six words that describe the requested thing. A preposition or verb ends the phrase. */
const describing = (except: string) =>
  `(?:(?!(?:about|of|for|from|in|on|with|to|by|at|is|are|was|this|that|these|those|its?${except})\\b)[\\w'’&/,-]+\\s+){0,6}?`;

const made = new RegExp(
  `\\b(?:build|make|create|develop|program|code|design|write|generate|set up|launch)(?:ing)?\\s+${describing('')}${thing}\\b`,
  'i',
);
const wanted = new RegExp(
  `\\b(?:need|want|would like|like to have|looking for|give (?:me|us)|get (?:me|us))\\s+${describing('|the|my|our|your')}${thing}\\b`,
  'i',
);
const named = new RegExp(`^\\W*(?:an?|some|another)\\s+${describing('')}${thing}\\b`, 'i');

export function asksForApp(intent: string): boolean {
  return [made, wanted, named].some((pattern) => pattern.test(intent));
}
