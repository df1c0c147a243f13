/**
 * Synonyms for cell values: "women" for `F`, "Sundays" for `Sun`, and "Italian" for Italy (from `Intl.DisplayNames`).
 */
import { weekdays } from './lexicon.ts';

const languages = new Intl.DisplayNames('en', { type: 'language', fallback: 'none' });
const regions = new Intl.DisplayNames('en', { type: 'region', fallback: 'none' });

/** Overrides the default region of a language, and lists locales whose names denote a nationality. */
const locales: Readonly<Record<string, string>> = {
  en: 'GB',
  pt: 'PT',
  'en-US': 'US',
  'en-GB': 'GB',
  'en-CA': 'CA',
  'en-AU': 'AU',
  'fr-CH': 'CH',
  'de-AT': 'AT',
  'es-MX': 'MX',
  'pt-BR': 'BR',
};

let known: readonly (readonly string[])[] | undefined;

/** Alternative names in lower case: "united states" and "us" for "american", "sun" for "sundays". */
export function otherNames(place: string): readonly string[] {
  known ??= listNames();
  return known.filter((names) => names.includes(place)).flat();
}

/** Lists groups of names with the same meaning, such as "USA" and "America". */
function listNames(): readonly (readonly string[])[] {
  const same = new Map([
    ['US', ['usa', 'america']],
    ['GB', ['uk', 'great britain', 'britain']],
  ]);
  const chars = [...'abcdefghijklmnopqrstuvwxyz'];
  const codes = chars.flatMap((first) => chars.map((second) => first + second));
  const add = (region: string | undefined, name: string | undefined): void => {
    const country = region === undefined ? undefined : regions.of(region);
    if (region === undefined || country === undefined || name === undefined) return;
    same.set(region, [...(same.get(region) ?? []), country.toLowerCase(), name.toLowerCase()]);
  };
  for (const code of codes) add(code.toUpperCase(), code);
  for (const code of [...codes, ...Object.keys(locales)]) {
    add(locales[code] ?? new Intl.Locale(code).maximize().region, languages.of(code)?.split(' ')[0]);
  }
  const days = weekdays.map((day) => [day, `${day}s`, ...[3, 4, 5].map((length) => day.slice(0, length))]);
  const people = ['female f w woman women girl girls females', 'male m man men boy boys males'];
  return [...same.values(), ...days, ...people.map((names) => names.split(' '))];
}
