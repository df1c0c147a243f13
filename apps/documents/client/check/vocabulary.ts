/** The words for numbers, scales and units. They come from the platform's locale data and from `n2words`. */
import { toCardinal as da } from 'n2words/da-DK';
import { toCardinal as de } from 'n2words/de-DE';
import { toCardinal as en } from 'n2words/en-US';
import { toCardinal as es } from 'n2words/es-ES';
import { toCardinal as fr } from 'n2words/fr-FR';
import { toCardinal as it } from 'n2words/it-IT';
import { toCardinal as nl } from 'n2words/nl-NL';
import { toCardinal as pl } from 'n2words/pl-PL';
import { toCardinal as pt } from 'n2words/pt-PT';
import { toCardinal as ru } from 'n2words/ru-RU';
import { toCardinal as sv } from 'n2words/sv-SE';
import { toCardinal as tr } from 'n2words/tr-TR';

/** Amounts of one kind can be compared once they are multiplied by their factors. */
export interface Unit {
  readonly kind: string;
  readonly factor: number;
}

const spellers = { en, de, fr, es, it, pt, nl, pl, sv, da, ru, tr };
export const locales = Object.keys(spellers);
/** In these languages, a number in words is only noticed, by the unit of time after it. */
const otherLocales = 'ar bg cs el fa fi he hi hr hu id ja ko lt lv nb ro sk sl th uk vi zh'.split(' ');
/** Larger numbers are rarely written without digits. */
const spelledMax = 400;

/** The units of `Intl` by kind, each with its factor. */
const factors: Readonly<Record<string, Readonly<Record<string, number>>>> = {
  hours: { minute: 1 / 60, hour: 1, day: 24, week: 168 },
  months: { month: 1, year: 12 },
  mass: { gram: 0.001, kilogram: 1, pound: 0.45359237, ounce: 0.0283495 },
  length: { millimeter: 0.001, centimeter: 0.01, meter: 1, kilometer: 1_000, mile: 1_609.344, foot: 0.3048 },
  volume: { milliliter: 0.001, liter: 1, gallon: 3.785411784 },
  data: { kilobyte: 1e3, megabyte: 1e6, gigabyte: 1e9, terabyte: 1e12 },
  celsius: { celsius: 1 },
  fahrenheit: { fahrenheit: 1 },
  '%': { percent: 1 },
};
/** `Intl` lacks these. A currency's kind is its sign. */
const furtherUnits: readonly (readonly [words: string, kind: string, factor: number])[] = [
  ['t ton tons tonne tonnes', 'mass', 1_000],
  ['w watt watts', 'power', 1],
  ['kw kilowatt kilowatts', 'power', 1e3],
  ['mw megawatt megawatts', 'power', 1e6],
  ['kwh', 'energy', 1],
  ['mwh', 'energy', 1e3],
  ['gwh', 'energy', 1e6],
  ['p pence', '£', 0.01],
  ['ct cent cents', '$', 0.01],
  ['ct cent cents', '€', 0.01],
  ['percentage', '%', 1],
  ['bp bps basispoint basispoints', '%', 0.01],
];
const currencies = ['EUR', 'USD', 'GBP', 'CHF', 'JPY', 'SEK', 'PLN', 'INR'];

/** Lower case, without accents, spaces and punctuation. */
export const fold = (text: string) =>
  text
    .normalize('NFKD')
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{Sc}%°]/gu, '');

const partsOf = (format: Intl.NumberFormat, type: string, counts: readonly number[]) =>
  counts.flatMap((count) =>
    format.formatToParts(count).flatMap((part) => (part.type === type ? part.value : [])),
  );

function once<T>(load: () => T): () => T {
  let value: T | undefined;
  return () => (value ??= load());
}

const loadUnits = once(() => {
  const words = new Map<string, { units: Unit[]; locales: Set<string> }>();
  function add(written: string, unit: Unit, locale: string): void {
    const word = fold(written);
    // Shorter words of one language are ordinary words of another.
    if (locale !== 'en' && word.length < 3) return;
    const entry = words.get(word) ?? { units: [], locales: new Set() };
    if (!entry.units.some(({ kind }) => kind === unit.kind)) entry.units.push(unit);
    entry.locales.add(locale);
    words.set(word, entry);
  }
  for (const locale of ['en-GB', ...locales]) {
    const language = locale.slice(0, 2);
    for (const [kind, units] of Object.entries(factors)) {
      for (const [unit, factor] of Object.entries(units)) {
        for (const unitDisplay of language === 'en' ? (['long', 'short'] as const) : (['long'] as const)) {
          for (const word of partsOf(
            new Intl.NumberFormat(locale, { style: 'unit', unit, unitDisplay }),
            'unit',
            [1, 2, 5],
          )) {
            add(word, { kind, factor }, language);
          }
        }
      }
    }
    for (const currency of currencies) {
      const name = (currencyDisplay: 'name' | 'narrowSymbol', within = locale) =>
        partsOf(
          new Intl.NumberFormat(within, {
            style: 'currency',
            currency,
            currencyDisplay,
            maximumFractionDigits: 0,
          }),
          'currency',
          [1, 2, 5],
        );
      const unit = { kind: name('narrowSymbol', 'en')[0]!, factor: 1 };
      for (const word of [currency, unit.kind]) add(word, unit, 'en');
      for (const parts of name('name').map((phrase) => phrase.split(/[\s-]/))) {
        for (const word of language === 'en' ? parts.slice(-1) : [parts[0]!, parts.at(-1)!]) {
          add(word, unit, language);
        }
      }
    }
  }
  for (const [list, kind, factor] of furtherUnits) {
    for (const word of list.split(' ')) add(word, { kind, factor }, 'en');
  }
  return words;
});

/** What a word or sign can mean as a unit, and in which languages. German adds an "n" in the dative. */
export function findUnit(written: string) {
  const words = loadUnits();
  const word = fold(written);
  const stem = words.get(word.replace(/(?<=e)[ns]$/, ''));
  const isGermanStem = stem?.locales.has('de') && !stem.locales.has('en');
  return words.get(word) ?? (isGermanStem ? stem : undefined);
}

const loadCodes = once(() => new Set(Intl.supportedValuesOf('currency')));
export const isCurrencyCode = (written: string) => loadCodes().has(written);

/** Units of one dimension can be mistaken for each other, even where no fixed factor converts them. */
export function dimensionOf({ kind }: Unit): string {
  if (kind === 'hours' || kind === 'months') return 'time';
  return kind in factors || kind === 'power' || kind === 'energy' ? kind : 'money';
}

const loadScales = once(() => {
  const scales = new Map([['mn', 1e6]]);
  // English comes last, so its "billion" wins.
  for (const locale of [...locales.toReversed(), 'en-GB', 'zh', 'ja']) {
    for (const compactDisplay of ['long', 'short'] as const) {
      const format = new Intl.NumberFormat(locale, { notation: 'compact', compactDisplay });
      for (const scale of /zh|ja/.test(locale) ? [1e4, 1e8] : [1e3, 1e6, 1e9, 1e12]) {
        for (const word of partsOf(format, 'compact', [scale, 2 * scale, 5 * scale]).map(fold)) {
          if (word.length > 2 || /^(en|zh|ja)/.test(locale)) scales.set(word, scale);
        }
      }
    }
  }
  return scales;
});

/** The factor that a word such as "million", "Mrd." or "bn" stands for. */
export function findScale(written: string): number | undefined {
  const scales = loadScales();
  const word = fold(written);
  const asSingular = word.length > 5 ? scales.get(word.replace(/s$/, '')) : undefined;
  return scales.get(word) ?? asSingular;
}

const loadNumbers = once(() => {
  const numbers = new Map<string, { value: number; locale: string }[]>();
  for (const [locale, spell] of Object.entries(spellers)) {
    for (let value = 1; value <= spelledMax; value += 1) {
      const word = fold(spell(value));
      // "One" is inflected like an article, as in "einen Monat" or "une semaine".
      const endings = value === 1 && locale !== 'en' ? ['', 'e', 'a', 'en', 'em', 'er', 'es'] : [];
      const stem = word.length > 2 ? word.replace(/[so]$/, '') : word;
      for (const form of [
        word,
        word.replace('hundred', 'hundredand'),
        ...endings.map((ending) => stem + ending),
      ]) {
        if (!form.endsWith('hundredand')) {
          numbers.set(form, [...(numbers.get(form) ?? []), { value, locale }]);
        }
      }
    }
  }
  return numbers;
});

/** The numbers that folded words can spell, each with its language. */
export const findSpelled = (folded: string) => loadNumbers().get(folded) ?? [];

const loadOtherUnits = once(() =>
  otherLocales
    .flatMap((locale) =>
      ['hour', 'day', 'week', 'month', 'year'].flatMap((unit) =>
        partsOf(new Intl.NumberFormat(locale, { style: 'unit', unit, unitDisplay: 'long' }), 'unit', [3, 5]),
      ),
    )
    .filter((word) => (word.length > 3 || /\P{sc=Latin}/u.test(word)) && findUnit(word) === undefined),
);

/** Whether a text names a unit of time in a language whose number words are not known. */
export function hasForeignUnit(text: string): boolean {
  const words = new Set(text.toLowerCase().match(/[\p{L}\p{M}]+/gu));
  return loadOtherUnits().some((word) =>
    /\p{sc=Latin}/u.test(word) ? words.has(word) : text.includes(word),
  );
}
