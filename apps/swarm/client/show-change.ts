/** Writes two scores with at least `digits` significant digits, and with as many more as it takes to tell them apart. */
export function showChange(before: number, after: number, digits: number): [string, string] {
  const texts: [string, string] = [before.toPrecision(digits), after.toPrecision(digits)];
  return before !== after && texts[0] === texts[1] && digits < 17
    ? showChange(before, after, digits + 1)
    : texts;
}
