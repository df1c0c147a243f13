/** The kinds of value that a node's setting can have, and their conversion from text. */

type SettingKind = 'text' | 'choice' | 'list' | 'count' | 'share' | 'switch';

export interface Setting {
  readonly kind: SettingKind;
  readonly fallback: string | number | boolean | readonly string[];
  readonly about: string;
  /** The words that a `choice` takes. */
  readonly choices?: readonly string[];
  /** Never shown or logged. */
  readonly isSecret?: boolean;
  /** `~` at its beginning is the home folder. */
  readonly isPath?: boolean;
  /** A further constraint on the value, or on each item of a list. */
  readonly must?: { readonly be: string; readonly fits: (text: string) => boolean };
}

export function convertKind(
  { kind, choices = [] }: Setting,
  given: unknown,
  fail: (wanted: string) => never,
): unknown {
  const number = typeof given === 'string' && given.trim() !== '' ? Number(given) : Number.NaN;
  switch (kind) {
    case 'text':
      return typeof given === 'string' ? given : fail('a text');
    case 'choice':
      return choices.includes(given as string) ? given : fail(`one of ${choices.join(', ')}`);
    case 'list': {
      const parts = typeof given === 'string' ? given.split(',') : given;
      if (!Array.isArray(parts) || !parts.every((part) => typeof part === 'string')) {
        return fail('a list of texts');
      }
      const items = parts.flatMap((part) => part.split('\n')).map((item) => item.trim());
      if (items.some((item) => /^- |(^|\s)#/.test(item))) {
        return fail('a list: leave out the "|" before its items');
      }
      return items.filter((item) => item !== '');
    }
    case 'switch':
      return /^(true|false|1|0)$/.test(String(given)) ? /true|1/.test(String(given)) : fail('true or false');
    case 'count':
      return Number.isSafeInteger(number) && number >= 0 ? number : fail('a whole number, 0 or more');
    case 'share':
      return number >= 0 && number <= 1 ? number : fail('a number from 0 to 1');
  }
}
