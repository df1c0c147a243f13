/** Whether one English word may stand for another in a question. */
import { joints } from './wordings.ts';

/** Of two words in lower case, without endings. */
export type Synonyms = (one: string, other: string) => boolean;

/** From the past forms of common verbs that do not end in -ed to their base. */
export const pastForms: ReadonlyMap<string, string> = new Map(
  `begin began begun, break broke broken, bring brought, build built, buy bought, choose chose chosen, come came, draw drew drawn,
  drive drove driven, eat ate eaten, fall fell fallen, fly flew flown, get got, give gave given, go went gone, grow grew grown,
  hold held, keep kept, know knew known, lead led, lend lent, lose lost, make made, meet met, pay paid, rise rose risen, run ran, see seen,
  sell sold, send sent, sing sang sung, sink sank sunk, speak spoke spoken, spend spent, steal stole stolen, take took taken,
  teach taught, tell told, win won, write wrote written`
    .split(',')
    .map((verb) => verb.trim().split(' '))
    .flatMap(([base, ...forms]) => forms.map((form) => [form, base!] as const)),
);

/** In everyday speech some are synonyms. Who asks for a figure means one of them. */
const termsOfArt =
  `average median mode total maximum minimum gross net profit revenue income earnings sales turnover margin cost price
  value rate ratio percent variance deviation first earliest last next previous left right`.split(/\s+/);
const exactWords = new Set([...joints, ...termsOfArt]);

/** Synonyms in questions about work, although WordNet's texts mostly use one of the words otherwise; and spellings. */
const workSynonyms =
  `fall drop decrease, fall decline decrease, rise increase grow, calculate compute, employee staff, customer client,
  supplier vendor, company firm, expense expenditure spending, get receive, buy purchase, fix repair, hire recruit, resign quit,
  late delayed, problem issue, goal objective, forecast predict, reduce lower, approve authorize authorise, annual yearly, salary wage,
  tire tyre, gray grey, license licence`
    .split(',')
    .map((group) => group.trim().split(' '));

export function isPastForm(word: string): boolean {
  return pastForms.has(word) || /^\p{Ll}{2,}[^e]ed$/u.test(word);
}

export interface WordRules {
  readonly synonyms?: Synonyms | undefined;
  /** "The largest cities" are more than "the largest city". */
  readonly isNumberKept: boolean;
  /** "Did" carries the past of one question, so its verb stands without an ending. */
  readonly hasDid: boolean;
}

/** Names, figures, signs and quoted text are only ever equal to themselves, and are not asked about here. */
export function compareWords(
  first: string,
  second: string,
  rules: WordRules,
): 'form' | 'synonym' | undefined {
  // A turn from the passive marks its verb with `~`: the ending then says nothing of the time.
  const [one, other] = [first.replace(/~$/, ''), second.replace(/~$/, '')];
  const isFormFree = rules.hasDid || one !== first || other !== second;
  if (![one, other].every((word) => /^[a-z]{3,}$/.test(word) && !joints.includes(word))) return undefined;
  if (isPastForm(one) !== isPastForm(other) && !isFormFree) return undefined;
  if (rules.isNumberKept && /[^s]s$/.test(one) !== /[^s]s$/.test(other)) return undefined;
  const [left, right] = [listBases(one), listBases(other)];
  const verb = pastForms.get(one);
  if (left.includes(other) || right.includes(one) || (verb !== undefined && verb === pastForms.get(other)))
    return 'form';
  // "Cancelled" and "canceled"; "owed" of a passive and "owes".
  const isRespelled = one.replace(/(?<=.{4}l)led$/, 'ed') === other.replace(/(?<=.{4}l)led$/, 'ed');
  if (isRespelled || (isFormFree && left.some((base) => right.includes(base)))) return 'form';
  if (
    workSynonyms.some((group) => [left, right].every((bases) => bases.some((base) => group.includes(base))))
  )
    return 'synonym';
  if ([...left, ...right].some((base) => exactWords.has(base))) return undefined;
  return left.some((a) => right.some((b) => rules.synonyms?.(a, b))) ? 'synonym' : undefined;
}

const endings: readonly (readonly [RegExp, string])[] = [
  [/(?<!s|^new|^good|^mean)s$/, ''],
  [/(?<=[sxo]|[cs]h)es$/, ''],
  [/ie[sd]$/, 'y'],
  [/ed$/, 'e'],
  // "Planed" is not of "plan".
  [/(?<!^[^aeiou]*[aeiou][^aeiouwxy])ed$/, ''],
  [/(.)\1ed$/, '$1'],
];

/** The word, and what it may be a form of. */
export function listBases(word: string): readonly string[] {
  return [
    ...new Set([word, pastForms.get(word) ?? word, ...endings.map(([end, base]) => word.replace(end, base))]),
  ];
}
