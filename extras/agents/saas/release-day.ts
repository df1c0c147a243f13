/**
 * A voting rule for release questions: do not release before a day on which no one can fix problems. It answers "Deploy
 * on Friday?" and chooses among days, and abstains otherwise.
 */

const release = /\b(?:deploy|releas|ship|roll(?:ing)? ?out|launch|go(?:ing)? live|upgrad|migrat|merg)/i;
const nobodyThere =
  /\b(?:fri(?:day)?s?|sat(?:urday)?s?|sun(?:day)?s?|weekends?|holidays?|christmas|new year|evening|tonight|night|midnight)\b/i;
const workingDay = /\b(?:mon|tues?|wed(?:nes)?|thu(?:rs)?)(?:days?)?\b/i;
const yes = /^\W*(?:yes|y|go|do it|approve|ship it|deploy|release)\b/i;
const no = /^\W*(?:no|n|wait|stop|don.?t|reject|postpone)\b/i;

/** Returns the option to vote for, or `undefined` to abstain. */
export function chooseReleaseDay(question: string, options: readonly string[]): string | undefined {
  if (!release.test(question)) return undefined;
  const isSafe = (text: string): boolean => workingDay.test(text) && !nobodyThere.test(text);
  const day = options.find(isSafe);
  if (day !== undefined) return day;
  if (nobodyThere.test(question)) return options.find((option) => no.test(option));
  return workingDay.test(question) ? options.find((option) => yes.test(option)) : undefined;
}
