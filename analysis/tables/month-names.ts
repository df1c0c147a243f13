/** Names of months, weekdays and halves of the day in the languages that the Unicode locale data knows. */

export interface CalendarWords {
  readonly language: string;
  /** 1 to 12 by lower-case name, long and short, as in a date and standing alone. */
  readonly months: ReadonlyMap<string, number>;
  /** Weekday names and filler words in dates, such as `de`, `г` and `um`. */
  readonly others: ReadonlySet<string>;
}

const known = new Map<string, CalendarWords>();
let longMonths: ReadonlyMap<string, readonly string[]> | undefined;

/** Returns the month and weekday names of a language. The first call for a language takes a few milliseconds. */
export function dateWords(language: string): CalendarWords {
  const words = known.get(language) ?? readLanguage(language);
  known.set(language, words);
  return words;
}

/** Languages with months that begin like some of these words, the one with most of them first. */
export function languagesOf(words: ReadonlySet<string>): readonly string[] {
  longMonths ??= new Map(
    listLanguages().map((language) => {
      const form = new Intl.DateTimeFormat(`${language}-u-ca-gregory-nu-latn`, {
        dateStyle: 'full',
        timeZone: 'UTC',
      });
      const months = [...Array(12).keys()].map((month) => form.format(Date.UTC(2024, month, 15)));
      return [language, months.flatMap(wordsIn)] as const;
    }),
  );
  return [...longMonths]
    .map(([language, months]) => ({
      language,
      count: [...words].reduce((sum, word) => sum + likeness(word, months), 0),
    }))
    .filter(({ count }) => count > 0)
    .sort((a, b) => b.count - a.count)
    .slice(0, languagesMax)
    .map(({ language }) => language);
}

/** Scores a word as a month name. A full name scores higher than a prefix. */
function likeness(word: string, months: readonly string[]): number {
  if (months.includes(word)) return 3;
  return months.some((month) => month.startsWith(word.slice(0, 3))) ? 1 : 0;
}

/** The maximum number of candidate languages to test. Related languages share most month names. */
const languagesMax = 16;

/** Splits text into comparable words: lower case, without the trailing dot of an abbreviation. */
export function wordsIn(text: string): readonly string[] {
  return (text.toLowerCase().match(/[\p{L}\p{M}][\p{L}\p{M}.]*/gu) ?? []).map((word) =>
    word.replace(/\.+$/, ''),
  );
}

function listLanguages(): readonly string[] {
  const chars = [...'abcdefghijklmnopqrstuvwxyz'];
  const codes = chars.flatMap((first) => chars.map((second) => first + second));
  return Intl.DateTimeFormat.supportedLocalesOf(codes).filter((code) => code !== 'en');
}

const parted = { day: 'numeric', year: 'numeric' } as const;
/** The `Intl` formats from which month names and filler words are extracted. */
const forms: readonly Intl.DateTimeFormatOptions[] = [
  { dateStyle: 'full', timeStyle: 'short', hour12: false },
  { dateStyle: 'full' },
  { dateStyle: 'long' },
  { dateStyle: 'medium' },
  { ...parted, weekday: 'long', month: 'long' },
  { ...parted, weekday: 'short', month: 'short' },
  { month: 'long' },
  { month: 'short' },
];

function readLanguage(language: string): CalendarWords {
  const months = new Map<string, number>();
  const others = new Set(language === 'en' ? ['st', 'nd', 'rd', 'th', 'of', 'the'] : []);
  const written = forms.map(
    (form) => new Intl.DateTimeFormat(`${language}-u-ca-gregory-nu-latn`, { ...form, timeZone: 'UTC' }),
  );
  for (const form of written.slice(0, -2)) {
    for (let day = 1; day <= 7; day += 1) {
      for (const part of form.formatToParts(Date.UTC(2024, 0, day))) {
        if (part.type !== 'month') for (const word of wordsIn(part.value)) others.add(word);
      }
    }
  }
  for (const form of written) {
    for (let month = 1; month <= 12; month += 1) {
      const parts = form.formatToParts(Date.UTC(2024, month - 1, 15));
      const names = wordsIn(parts.find((part) => part.type === 'month')?.value ?? '');
      // A preposition may have grown together with the name, so the whole text is searched for it.
      for (const word of wordsIn(parts.map((part) => part.value).join(''))) {
        if (others.has(word) || !names.some((name) => word.includes(name))) continue;
        // A word that occurs with several months is a filler word.
        if ((months.get(word) ?? month) !== month) others.add(word);
        else months.set(word, month);
      }
    }
  }
  for (const word of others) months.delete(word);
  if (language === 'en') months.set('sept', 9);
  return { language, months, others };
}

let halves: ReadonlyMap<string, 'am' | 'pm'> | undefined;

/** Parses an AM/PM marker in any language, such as `p. m.` or `下午`. Returns `undefined` for other words. */
export function halfOfDay(word: string): 'am' | 'pm' | undefined {
  const plain = word.toLowerCase().replace(/[\s.]/g, '');
  if (plain === 'am' || plain === 'pm') return plain;
  halves ??= new Map(
    listLanguages().flatMap((language) => {
      const form = new Intl.DateTimeFormat(language, { hour: 'numeric', hour12: true, timeZone: 'UTC' });
      const wordAt = (hour: number): string =>
        (
          form.formatToParts(Date.UTC(2024, 0, 1, hour)).find((part) => part.type === 'dayPeriod')?.value ??
          ''
        )
          .toLowerCase()
          .replace(/[\s.]/g, '');
      return [[wordAt(9), 'am'] as const, [wordAt(15), 'pm'] as const];
    }),
  );
  return halves.get(plain);
}
