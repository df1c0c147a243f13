/** A request for several things is far from each single trade as a whole, so each of them is compared alone as well. */

/** Judgement: who lists more describes one thing at length. */
const [subrequestsMax, charsMax] = [8, 1_000];

/** "Write a plan, and count the words" as its two halves; nothing for a request that asks for one thing. */
export function listSubrequests(request: string): readonly string[] {
  const wishes = request
    .slice(0, charsMax)
    .split(/[,;\n]|[.?!]\s|\s(?:and|then|plus)\s/i)
    .map((one) => one.trim())
    .filter((one) => one !== '');
  return wishes.length < 2 ? [] : wishes.slice(0, subrequestsMax);
}
