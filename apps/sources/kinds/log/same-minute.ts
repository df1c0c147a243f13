/** Most lines of a busy log have the minute of the line before them. For those, only the seconds need parsing. */

const zero = 48;
const digitAt = (line: string, at: number) => line.charCodeAt(at) - zero;
const isDigit = (value: number) => value >= 0 && value <= 9;

/**
 * Returns a reader for the lines whose time differs from `match` only in its seconds, and stands in the same place. It
 * returns `undefined` for any other line. `at` is the time of `match`, which was found in `line`.
 */
export function createMinuteReader(line: string, match: RegExpExecArray, at: number) {
  const { hour, minute, second = '', fraction = '' } = match.groups!;
  const clock = `${hour}:${minute}:${second}`;
  const start = line.indexOf(match[0]);
  if (second.length !== 2 || !match[0].includes(clock) || start < 0) return undefined;

  const prefix = match[0].slice(0, match[0].lastIndexOf(clock) + clock.length - 2);
  const fractionLength = fraction === '' ? 0 : 1 + fraction.length;
  const end = prefix.length + 2 + fractionLength;
  // One more character shows that the zone or the fraction does not go on.
  const suffix = line.slice(start + end, start + match[0].length + 1);
  // In an access log, the fields before the time vary in length.
  const isBracketed = start > 0 && line.indexOf('[') === start - 1;
  const minuteMs = at - 1_000 * Number(second) - Number(fraction.padEnd(3, '0').slice(0, 3));
  if (suffix === '') return undefined;

  return (other: string): number | undefined => {
    const from = isBracketed ? other.indexOf('[') + 1 : start;
    const secondAt = from + prefix.length;
    if (other.slice(from, secondAt) !== prefix || !other.startsWith(suffix, from + end)) return undefined;

    let ms = 0;
    for (let offset = 0, unit = 10_000; unit >= 1 && secondAt + offset < from + end; offset += 1) {
      // The mark before the fraction
      if (offset === 2) continue;
      const digit = digitAt(other, secondAt + offset);
      if (!isDigit(digit)) return undefined;
      ms += digit * unit;
      unit /= 10;
    }
    return minuteMs + ms;
  };
}
