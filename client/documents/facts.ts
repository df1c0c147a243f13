/** Finds the numbers and dates in a text, so that code can compare an answer with its sources in any notation. */
import { toCardinal } from 'n2words/en-US';

export interface Fact {
  /** As it is written. */
  readonly text: string;
  readonly kind: 'number' | 'date';
  /** Every way to read it. A number is a decimal text. A date is `YYYY-MM-DD`, with `*` for a part that it lacks. */
  readonly readings: readonly string[];
  /** The word after a number, such as "days". */
  readonly unit?: string | undefined;
  /** `word`: the number is spelled out. `part`: it is one digit group of a source's number. */
  readonly form?: 'word' | 'part';
}

const locales = ['en', 'de', 'fr', 'es', 'it', 'pt', 'nl', 'pl', 'sv', 'da', 'ru', 'tr'];
let months: { readonly numbers: ReadonlyMap<string, number>; readonly pattern: RegExp } | undefined;

/** The names of the months come from the platform's locale data. */
function loadMonths() {
  const numbers = new Map<string, number>([['sept', 9]]);
  for (const locale of locales.toReversed())
    for (const month of locale === 'en' ? (['long', 'short'] as const) : (['long'] as const)) {
      const format = new Intl.DateTimeFormat(locale, { day: 'numeric', month, timeZone: 'UTC' });
      for (let at = 0; at < 12; at++)
        numbers.set(
          format
            .formatToParts(Date.UTC(2001, at, 1))
            .find(({ type }) => type === 'month')!
            .value.toLowerCase(),
          at + 1,
        );
    }
  const name = `(?<!\\p{L})(${[...numbers.keys()].join('|')})(?!\\p{L})\\.?`;
  const [day, year] = [
    '(\\d{1,2})(?!\\d|[.,]\\d)(?:\\p{L}{1,2}(?!\\p{L})|\\.)?',
    '(?:,? (?:\\p{L}{2} )?(\\d{4})(?!\\d))',
  ];
  const forms = [
    '(\\d{4})[-/年](\\d{1,2})[-/月](\\d{1,2})(?!\\d)',
    '(\\d{1,2})[./-](\\d{1,2})[./-](\\d{4})(?!\\d)',
    `${day}[ -](?:\\p{L}{2} )?${name}(?:${year}|-(\\d{4}))?`,
    `${name} ${day}${year}?`,
    `${name}${year}`,
  ];
  return { numbers, pattern: new RegExp(`(?<!\\d)(?:${forms.join('|')})`, 'giu') };
}

const numberPattern = /\d{1,3}(?:[ '’]\d{3})+(?:[.,]\d+)?(?!\d)|\d+(?:[.,]\d+)*/g;

/** English only, because the number words of one language are ordinary words of others. */
const numberWords = new Map(Array.from({ length: 99 }, (_, at) => [toCardinal(at + 1), String(at + 1)]));
/** A capitalised word inside a sentence. */
const capitalised = /(?<=[\p{Ll},] [*_]*)\p{Lu}\p{Ll}{2,}(?!\p{L})/gu;

/** With `isSource`, the parts of dates and of digit groups also count as numbers, because an answer may quote one part. */
export function findFacts(written: string, isSource = false): readonly Fact[] {
  months ??= loadMonths();
  const { numbers, pattern } = months;
  const text = written
    .replaceAll(/[²³¹⁰-⁹]+/g, isSource ? ' $& ' : ' ')
    .normalize('NFKC')
    .replaceAll(/[^\S\n]+/g, ' ');
  const dates = [...text.matchAll(pattern)].map(([whole, ...parts]): Fact => {
    const monthOf = (at: number) => numbers.get(parts[at]?.toLowerCase() ?? '');
    const readings = [
      [parts[0], parts[1], parts[2]],
      [parts[5], parts[4], parts[3]],
      [parts[5], parts[3], parts[4]],
      [parts[8] ?? parts[9], monthOf(7), parts[6]],
      [parts[12], monthOf(10), parts[11]],
      [parts[14], monthOf(13), undefined],
    ].filter(([, month]) => month !== undefined);
    return {
      text: whole,
      kind: 'date',
      readings: readings.map((one) => one.map((part) => Number(part) || '*').join('-')),
    };
  });
  const rest = isSource ? text : text.replaceAll(pattern, ' ; ');
  const unitAfter = (end: number) =>
    /^[*_]*[ -](\p{L}+?)s?(?!\p{L})/u.exec(rest.slice(end, end + 40))?.[1]?.toLowerCase();
  const bareMonths = [...rest.matchAll(isSource ? /\p{L}+/gu : capitalised)].flatMap(([word]): Fact[] => {
    const month = /^\p{Lu}/u.test(word) ? numbers.get(word.toLowerCase()) : undefined;
    return month === undefined ? [] : [{ text: word, kind: 'date', readings: [`*-${month}-*`] }];
  });
  const digits = [...rest.matchAll(numberPattern)].map(
    (match): Fact => ({
      text: match[0],
      kind: 'number',
      readings: readNumber(match[0]),
      unit: unitAfter(match.index + match[0].length),
    }),
  );
  const words = [...rest.matchAll(/(?<!\p{L})(?=(\p{L}+)(-\p{L}+)?)\p{L}+/gu)].flatMap((match): Fact[] => {
    const whole = [`${match[1]}${match[2] ?? ''}`, match[0]].find((one) =>
      numberWords.has(one.toLowerCase()),
    );
    // The second half of "twenty-eight" is not a number of its own.
    if (whole === undefined || rest[match.index - 1] === '-') return [];
    const unit = unitAfter(match.index + whole.length);
    return [
      { text: whole, kind: 'number', readings: [numberWords.get(whole.toLowerCase())!], unit, form: 'word' },
    ];
  });
  const parts = (isSource ? digits : [])
    .flatMap(({ text: whole }) => (/[ ,]/.test(whole) ? whole.split(/[ ,]/) : []))
    .map((part): Fact => ({ text: part, kind: 'number', readings: readNumber(part), form: 'part' }));
  return [...dates, ...bareMonths, ...digits, ...words, ...parts];
}

/** "1,250" is 1250 or 1.25. A text such as "2.2.1" is read as itself. */
function readNumber(text: string): readonly string[] {
  const plain = text.replaceAll(/[ '’]/g, '');
  const readings = [
    /^(\d+|[1-9]\d{0,2}(,\d{2,3})*,\d{3})(\.\d+)?$/.test(plain) ? plain.replaceAll(',', '') : [],
    /^(\d+|[1-9]\d{0,2}(\.\d{3})+)(,\d+)?$/.test(plain) ? plain.replaceAll('.', '').replace(',', '.') : [],
  ].flat();
  return readings.length === 0 ? [plain] : [...new Set(readings)];
}

/** Whether `known` states the fact. A number may be rounded, or given in thousands, millions or per cent. */
export function isStated(fact: Fact, known: readonly Fact[]): boolean {
  if (fact.kind === 'number')
    return isNumberStated(
      fact,
      known.filter(({ kind }) => kind === 'number'),
    );
  const readings = known.filter(({ kind }) => kind === 'date').flatMap((one) => one.readings);
  const years = known.flatMap(({ text }) => text.match(/\d{4}/g) ?? []);
  return fact.readings.some((one) =>
    readings.some((other) => {
      const [wanted, stated] = [one.split('-'), other.split('-')];
      // A letter often gives the year only once.
      const isYearKnown = stated[0] === '*' && years.includes(wanted[0]!);
      return wanted.every((part, at) => part === '*' || part === stated[at] || (at === 0 && isYearKnown));
    }),
  );
}

/** An answer also counts things in words ("two sources"), so such a number is compared only with those of its unit. */
function isNumberStated({ readings, unit, form }: Fact, known: readonly Fact[]): boolean {
  const isSame = (stated: Fact) =>
    readings.some((one) =>
      stated.readings.some((other) =>
        stated.form ? Number(one) === Number(other) : isSameNumber(one, other),
      ),
    );
  if (form !== 'word') return known.some(isSame);
  const sameUnit = known.filter((one) => unit !== undefined && one.unit === unit);
  return sameUnit.length === 0 || sameUnit.some(isSame);
}

function isSameNumber(claimed: string, stated: string): boolean {
  const [value, exact] = [Number(claimed), Number(stated)];
  if (Number.isNaN(value + exact)) return claimed === stated;
  const decimals = claimed.split('.')[1]?.length ?? 0;
  const isRounded = (scaled: number) => Math.abs(scaled - value) <= 0.5 * 10 ** -decimals + 1e-9;
  const isEqual = (scaled: number) => Math.abs(scaled - value) <= 1e-12 * value;
  // With fewer digits, too many numbers of a source would round to any claim.
  const isPrecise = claimed.replace(/^[0.]+|\./g, '').length >= (decimals > 0 ? 2 : 3);
  return (
    (claimed.length > 15 && decimals === 0 ? claimed === stated : isEqual(exact)) ||
    (isPrecise &&
      claimed.length <= 15 &&
      [1, 1e3, 1e6, 1e9].some(
        (unit) => exact >= unit / 1e3 && isRounded(exact / unit) && (unit === 1 || decimals > 0),
      )) ||
    [1e3, 1e6, 1e9].some((unit) => isEqual(exact * unit) || (exact >= 1e6 && isEqual(exact / unit))) ||
    (exact < 1 && isEqual(exact * 100)) ||
    (value < 1 && isEqual(exact / 100))
  );
}
