/** A question as a row of words and signs, with its short forms written out. */

/** One that marks no name. */
const idleCapital = /(?<=^|[.?!] )(\p{Lu}(?=\p{Ll})|A(?= [a-z]{3}))|\bI(?=['’]| [\p{Ll}\d])/gu;

/** Applied in this order. */
const plainer: readonly (readonly [RegExp, string])[] = [
  [/’/g, "'"],
  [/\b(can'?t|cannot)\b/gi, 'can not'],
  [/\bwon'?t\b/gi, 'does not'],
  [/\b(is|are|was|were|do|does|did|has|have|had|should|could|would|must)n'?t\b/gi, '$1 not'],
  [/\b(what|who|where|how|when|why|that|there)'?s\b|\b(it)'s\b/gi, '$1$2 is'],
  [/\b(i)'?m\b/gi, '$1 am'],
  [/\bhow'd\b/gi, 'how do'],
  [/\bgimme\b/gi, 'give me'],
  [/\bwanna\b/gi, 'want to'],
  [/\by'all\b|(?<=\b(?:can|do|could) )u\b/gi, 'you'],
  [/(?<= )w\/o(?= )/g, 'without'],
  [/(?<=[a-z] )w\/?(?= [a-z]{2})/g, 'with'],
  [/(?<=[a-z] )#(?=\d)/g, ''],
  [/'re\b/g, ' are'],
  [/'ve\b/g, ' have'],
  [/'d\b/g, ' would'],
  [/'ll\b/g, ' will'],
  [/(?<=[\p{L}\d])'s\b|(?<=s)'(?= )/gu, ''],
  [/\b(nobody|no one)\b/gi, 'not anybody'],
  [/(?<= )\.(?=[a-z]+(\.[a-z]+)? file)/g, ''],
  [/\b(?!hands|toll|duty)([a-z]+)-free ([a-z]+(?: recipes?)?)/g, '$2 without $1'],
  [/\bvs\./gi, 'vs'],
  [/(?<=\b\d{1,3}),(?=000\b)/g, ''],
  [/([$€£])(\d+(?:[.,]\d+)*k?)/g, '$2 $1'],
  [/(?<=\b\d+)k(?= [$€£])/g, '000'],
  [/(?<=\b\d+)(?!st|nd|rd|th|s\b)(?=[a-zA-Z]{1,4}\b)/g, ' '],
  [/(?<=[\p{L}\d])-(?=\p{L}{2})/gu, ' '],
  [/(\?|\.|(?<=\p{L}{2})!)+(?= |$)|;|(?<=\p{L}{2}) [-–—](?= \p{L}{2})/gu, ','],
];

/** A comma stands for every end of a clause. A capital stays, unless a sentence begins with it or all is in capitals. */
export function splitWords(text: string): readonly string[] {
  const plain = plainer
    .reduce(
      (said, [form, written]) => said.replace(form, written),
      (/^[^\p{Ll}]{20,}$/u.test(text) ? text.toLowerCase() : text).replace(idleCapital, (char) =>
        char.toLowerCase(),
      ),
    )
    .replace(/[, ]+$/, '');
  return (
    plain.match(/(?<= )--?[a-zA-Z]+|[\p{L}\p{M}\p{N}_]+(?:[-./][\p{L}\p{N}_]+|(?<=\d)[,:]\d+)*|\S/gu) ?? []
  );
}
