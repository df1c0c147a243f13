/** Endings and spellings of English words. */

/** From the past forms of common verbs that do not end in -ed to their base. */
const pastForms: ReadonlyMap<string, string> = new Map(
  `begin began begun, break broke broken, bring brought, build built, buy bought, choose chose chosen, come came, draw drew drawn,
  drive drove driven, eat ate eaten, fall fell fallen, fly flew flown, get got, give gave given, go went gone, grow grew grown,
  hold held, keep kept, know knew known, lead led, lend lent, lose lost, make made, meet met, pay paid, rise rose risen, run ran, see seen,
  sell sold, send sent, sing sang sung, sink sank sunk, speak spoke spoken, spend spent, steal stole stolen, take took taken,
  catch caught, feed fed, forget forgot forgotten, freeze froze frozen, hang hung, hear heard, hide hid hidden, say said, show shown,
  sleep slept, throw threw thrown, wear wore worn, become became, fight fought, teach taught, tell told, win won, write wrote written`
    .split(',')
    .map((verb) => verb.trim().split(' '))
    .flatMap(([base, ...forms]) => forms.map((form) => [form, base!] as const)),
);

export function isPastForm(word: string): boolean {
  return pastForms.has(word) || /^(?!hundred|embed|shred|shed)\p{Ll}+[^e]ed$/u.test(word);
}

export function isPlural(word: string): boolean {
  return /..[^sui]s$/.test(word);
}

/** Without its ending it is another word. */
const ownWords =
  /^(news|goods|glasses|customs|arms|https|windows|(even|market|account|engineer|build|meet|ceil|sav|earn|bear|head|string|hous|bank)ing)$/;

const endings: readonly (readonly [RegExp, string])[] = [
  [/(?<=..[^s]|^id|^ad)s$/, ''],
  [/(?<=.[sxo]|[cs]h)es$/, ''],
  [/(?<=..)ie[sd]$/, 'y'],
  [/(?<=[aeiouy].+|.u)(ed|ing)$/, 'e'],
  // "Planed" is not of "plan".
  [/(?<=[aeiouy].*)(?<!^[^aeiou]*[aeiou][^aeiouwxy])(ed|ing)$/, ''],
  [/(?<=..)(.)\1(ed|ing)$/, '$1'],
];

/** From British to American. */
const spellings: readonly (readonly [RegExp, string])[] = [
  [/(?<=.{3})our(?=$|ite|able|hood)/, 'or'],
  [/(?<=.{3}[iy])s(?=e$|ation$)/, 'z'],
  [/(?<=..[tb])re$/, 'er'],
];

/** The word, and what it may be a form of. */
export function listBases(word: string): readonly string[] {
  if (ownWords.test(word) || !/^[a-z]+$/.test(word)) return [word];
  const bases = [word, pastForms.get(word) ?? word, ...endings.map(([end, base]) => word.replace(end, base))];
  const respelled = bases.flatMap((base) => spellings.map(([from, to]) => base.replace(from, to)));
  return [...new Set([...bases, ...respelled])];
}
