/** How much a value looks like a secret, without regard to its name. */

/**
 * `chosen` has letters and digits, like a person's password. `random` is long and generated, as ids and hashes are too.
 * `keylike` also mixes the cases, which few ids do.
 */
export const opacities = { plain: 0, chosen: 1, random: 2, keylike: 3 } as const;

const charsMin = { chosen: 8, random: 16 } as const;
/** Base 62 changes its kind of character at 44 % of all places, Base 32 at 30 %, and a name in camel case at 20 %. */
const changeShareMin = { withDigits: 0.2, withoutDigits: 0.32 } as const;
const capitalShareMin = 0.33;
const vowelShareMin = 0.2;
/** A change between kinds of characters, as in `aB`, `a1` and `1a`. `Ab` is none, because words begin so. */
const change = /[a-z](?=[A-Z\d])|[A-Z](?=\d)|\d(?=[A-Za-z])/g;
/** A variable, a flag, a time, an amount, a version, a file, a host, an address, an object or a hidden value. */
const otherValue =
  /^\$[A-Za-z_]\w*$|^--?[a-z]+\b|^\d{4}-\d\d-\d\d|^[\d.]+[a-z]{1,3}$|^[~^v]?\d+\.\d+\.|\.[a-z]{2,6}$|^0x[\da-f]{1,16}$|^[a-z]+\.[a-z]+\.|\*{3}|\.{3}/;

export const isUuid = (value: string) => /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/i.test(value);

export function measureOpacity(value: string): number {
  if (
    value.length < charsMin.chosen ||
    !/[a-z]/i.test(value) ||
    /[^!-~]/.test(value) ||
    otherValue.test(value)
  ) {
    return opacities.plain;
  }

  const hasDigits = /\d/.test(value);
  const changeShare = (value.match(change)?.length ?? 0) / value.length;
  const isGenerated =
    changeShare >= changeShareMin[hasDigits ? 'withDigits' : 'withoutDigits'] ||
    (hasDigits && /^(?:[\da-f-]+|[A-Z\d]+=*)$/.test(value)) ||
    hasLetterNoise(value);
  const isRandom = value.length >= charsMin.random && isGenerated;
  if (isRandom && /[a-z]\d*[A-Z]/.test(value)) return opacities.keylike;
  if (value.includes('/')) return opacities.plain;
  if (isRandom) return opacities.random;
  return hasDigits ? opacities.chosen : opacities.plain;
}

/** Random letters have few vowels, or as many capitals as no name in camel case has. */
function hasLetterNoise(value: string): boolean {
  const capitalShare = value.replaceAll(/[^A-Z]/g, '').length / value.length;
  if (capitalShare >= capitalShareMin && value.split(/[a-z\d][A-Z]/).length > 3) return true;
  return (
    /^[A-Za-z\d]+$/.test(value) && value.replaceAll(/[^aeiou]/gi, '').length < vowelShareMin * value.length
  );
}
