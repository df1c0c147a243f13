/** Finds the numbers and dates in a text, so that code can compare an answer with its sources in any notation. */
import { findScale, findSpelled, findUnit, fold, isCurrencyCode, locales, type Unit } from './vocabulary.ts';

export interface Fact {
  /** The fact as it is written. */
  readonly text: string;
  readonly kind: 'number' | 'date';
  /** Every way to read it. A number is a decimal text. A date is `YYYY-M-D`, with `*` for a part that it lacks. */
  readonly readings: readonly string[];
  /**
   * `word`: the number is spelled out. `group`: the fact is one digit group of a source's number. `day`: the fact
   * is a part of a date.
   */
  readonly form?: 'word' | 'group' | 'day' | undefined;
  /** What it may be multiplied by, as in "3.4 million". @default [1] */
  readonly scales?: readonly number[];
  /** The possible units or currencies of the number. */
  readonly units?: readonly Unit[] | undefined;
  /** What `units` cannot tell apart: the ISO code of a currency, or `m` or `ft` for an area. */
  readonly code?: string | undefined;
  /** The table header that describes this fact. A header may not apply to every cell. */
  readonly header?: Header | undefined;
  /** The second unit of a rate, as in "900 euros a month". */
  readonly per?: readonly Unit[] | undefined;
  /** `per`, or else the last unit of a double rate. */
  readonly period?: readonly Unit[] | undefined;
  /** `(` stands for brackets, in which accounts write negative amounts. */
  readonly sign?: '+' | '-' | '(' | undefined;
  /** The word after the number, without a plural "s". */
  readonly noun?: string | undefined;
  /** The two words before it, in lower case. */
  readonly before?: readonly string[];
  readonly isInTable?: boolean;
  /** The number with its sign, scale and unit, as it is written. */
  readonly phrase?: string;
}

interface Header extends Pick<Fact, 'units' | 'code'> {
  readonly text: string;
  readonly scale: number;
}

let months: { readonly numbers: ReadonlyMap<string, number>; readonly pattern: RegExp } | undefined;

/** The names of the months come from the platform's locale data. */
function loadMonths() {
  const numbers = new Map<string, number>([['sept', 9]]);
  for (const locale of locales.toReversed()) {
    for (const month of locale === 'en' ? (['long', 'short'] as const) : (['long'] as const)) {
      const format = new Intl.DateTimeFormat(locale, { day: 'numeric', month, timeZone: 'UTC' });
      for (let at = 0; at < 12; at++) {
        numbers.set(
          format
            .formatToParts(Date.UTC(2001, at, 1))
            .find(({ type }) => type === 'month')!
            .value.toLowerCase(),
          at + 1,
        );
      }
    }
  }
  const name = `(?<!\\p{L})(${[...numbers.keys()].join('|')})(?!\\p{L})\\.?`;
  const day = '(3[01]|[0-2]?\\d)(?!\\d|[.,]\\d)(?:\\p{L}{1,2}(?!\\p{L})|\\.)?';
  const year = '(?:,? (?:\\p{L}{2} )?(\\d{4})(?!\\d))';
  const forms = [
    '(\\d{4})[-/年](\\d{1,2})[-/月](\\d{1,2})(?!\\d)',
    '(\\d{1,2})[./-](\\d{1,2})[./-](\\d{4})(?!\\d)',
    `${day}[ -](?:\\p{L}{2} )?${name}(?:${year}|-(\\d{4}))?`,
    `${name} ${day}${year}?`,
    `${name}${year}`,
  ];
  return { numbers, pattern: new RegExp(`(?<!\\d)(?:${forms.join('|')})`, 'giu') };
}

/**
 * A number in groups, such as `1 200,50` or `1'200`, or digits with points and commas, such as
 * `1,200.50`.
 */
const numberPattern = /\d{1,3}(?:[ '’]\d{3})+(?:[.,]\d+)?(?!\d)|\d+(?:[.,]\d+)*/g;

/** A capitalised word inside a sentence. */
const capitalised = /(?<=[\p{Ll},] [*_]*)\p{Lu}\p{Ll}{2,}(?!\p{L})/gu;

/** "One hundred and twenty-five" */
const spelledWordsMax = 5;
/** Signs and units stand within this many characters of their number. */
const nearChars = 48;
/** A longer text is a sentence. */
const headerCharsMax = 80;

export interface FindInit {
  /** The parts of dates and of digit groups also count as numbers, because an answer may quote one part. */
  readonly isSource?: boolean;
  /** Scales that another text declares. They apply to the tables of a text that declares none. */
  readonly tableScales?: readonly number[];
}

/** Every number and date of a text. */
export function findFacts(
  written: string,
  { isSource = false, tableScales = [] }: FindInit = {},
): readonly Fact[] {
  months ??= loadMonths();
  const { numbers, pattern } = months;
  const text = written
    // An area is no length.
    .replaceAll(/(?<=\d ?[ck]?m)[²³]/g, 'sq')
    .replaceAll(/[²³¹⁰-⁹]+/g, isSource ? ' $& ' : ' ')
    .normalize('NFKC')
    .replaceAll(/[^\S\n]+/g, ' ');
  const dateMatches = [...text.matchAll(pattern)];
  const dates = dateMatches.map(([whole, ...parts]): Fact => {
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
      readings: readings.map((reading) => reading.map((part) => Number(part) || '*').join('-')),
    };
  });
  const rest = isSource ? text : text.replaceAll(pattern, ' ; ');
  const bareMonths = [...rest.matchAll(isSource ? /\p{L}+/gu : capitalised)].flatMap(([word]): Fact[] => {
    const month = /^\p{Lu}/u.test(word) ? numbers.get(word.toLowerCase()) : undefined;
    return month === undefined ? [] : [{ text: word, kind: 'date', readings: [`*-${month}-*`] }];
  });
  // In "5 may be carried over", "5 may" is no date.
  const sureDates = (isSource ? dateMatches : []).filter(([whole]) => /\p{Lu}|^\P{L}+$/u.test(whole));
  const inDates = new Set(
    sureDates.flatMap(({ 0: { length }, index }) => Array.from({ length }, (_, at) => index + at)),
  );
  const declared = findDeclaredScales(rest);
  const isInTable = findTableLines(rest);
  const headers = isSource ? findHeaders(rest) : undefined;
  function toFact(at: number, number: string, readings: readonly string[], form?: Fact['form']): Fact {
    const around = readAround(
      rest.slice(Math.max(0, at - nearChars), at),
      number,
      rest.slice(at + number.length, at + number.length + nearChars),
    );
    const inherited = isInTable(at) ? tableScales : [];
    const lent = declared.length > 0 ? declared : inherited;
    const scales = around.scales.includes(1) ? [...around.scales, ...lent] : around.scales;
    const header = around.units || !around.scales.includes(1) ? undefined : headers?.get(at);
    return {
      text: number,
      kind: 'number',
      readings,
      form,
      ...around,
      scales,
      header,
      isInTable: isInTable(at),
    };
  }
  // Without a sign of decimal commas, "1,200 million" is not 1.2 million.
  const hasDecimalCommas = /\d,\d{1,2}(?![\d,])|\d\.\d{3}(?!\d)|[à-ÿ]/.test(rest);
  const digits = [...rest.matchAll(numberPattern)].map(({ 0: number, index }) =>
    inDates.has(index)
      ? ({ text: number, kind: 'number', readings: readNumber(number), form: 'day' } satisfies Fact)
      : toFact(index, number, readNumber(number).slice(0, hasDecimalCommas || !number.includes(',') ? 2 : 1)),
  );
  const words = findSpelledNumbers(rest).map(({ at, text, value }) =>
    toFact(at, text, [String(value)], 'word'),
  );
  const groups = (isSource ? digits : [])
    .filter(({ text: whole, units, isInTable, scales }) => {
      const mayBeSeveral = whole.includes(' ') || (isInTable && whole.includes(','));
      return !units && scales?.includes(1) && mayBeSeveral;
    })
    .flatMap(({ text: whole }) => whole.split(/[ ,]/))
    .map(
      (part): Fact => ({
        text: part,
        kind: 'number',
        readings: readNumber(part),
        form: 'group',
        isInTable: true,
      }),
    );
  return [...dates, ...bareMonths, ...digits, ...words, ...groups];
}

/** Returns a test for whether a position lies in a row of cells. */
function findTableLines(text: string): (at: number) => boolean {
  const isRow = new Uint8Array(text.length);
  for (const { 0: line, index } of text.matchAll(/[^\n]+/g)) {
    if (/\||[,;]\p{L}|\p{L}[,;][-\d]|^[-\d.,;]+$/u.test(line)) isRow.fill(1, index, index + line.length);
  }
  return (at) => isRow[at] === 1;
}

/**
 * The header of each number, by position: the label of its row, else the label of its column, else a caption before
 * it.
 */
function findHeaders(text: string): ReadonlyMap<number, Header | undefined> {
  const headers = new Map<number, Header | undefined>();
  let columns: readonly (Header | undefined)[] | undefined;
  let caption: Header | undefined;
  for (const { 0: line, index } of text.matchAll(/[^\n]+/g)) {
    const isRow = line.includes('|');
    const cells = [...line.matchAll(isRow ? /[^|]+/g : /.+?(?:[.:] |$)/g)];
    const labels = cells.map(([cell]) => readHeader(cell));
    columns = isRow ? (columns ?? labels) : undefined;
    for (const [at, cell] of cells.entries()) {
      const mayBeCaption = !isRow || (columns === labels && at === 0);
      if (mayBeCaption && (labels[at]?.scale ?? 1) > 1) caption = labels[at];
      for (const number of cell[0].matchAll(numberPattern)) {
        const columnHeader = columns && (labels[0] ?? columns[at]);
        const numberOffset = index + cell.index + number.index;
        headers.set(numberOffset, columnHeader ?? caption);
      }
    }
  }
  return headers;
}

/** Reads a label such as "Weight (kg)", "Sales, £m" or "In thousands of USD". */
function readHeader(label: string): Header | undefined {
  if (label.length > headerCharsMax || /\d/.test(label.replaceAll(/\b(?:\p{L}+\d+|20\d\d|000)/gu, ''))) {
    return undefined;
  }
  const code = label.match(/[A-Z]{3}\b/g)?.find(isCurrencyCode);
  const bracketed = /(\p{L}+|%)\)/u.exec(label)?.[1];
  // "Hours" and "km" name the unit of a column, whereas "Year" and "Month" name its rows.
  const bare = /^\s*(\p{L}+s|\p{Ll}{2})\s*$/u.exec(label)?.[1] ?? '';
  const units = findUnit(code ?? /\p{Sc}/u.exec(label)?.[0] ?? bracketed ?? bare)?.units;
  const [scale = 1] = findDeclaredScales(label);
  const statesUnit = units || code || (bracketed && scale > 1);
  return statesUnit ? { text: label.trim(), units, code, scale } : undefined;
}

/** The scales that a text declares for all of its amounts, as in "(in thousands)", "£m" or "$000". */
export function findDeclaredScales(text: string): readonly number[] {
  const named = [
    ...text.matchAll(
      // Finds a long word that follows no number, or a short one after a currency, as in `€m`.
      /(?<![\d\p{L}][*_]*|\d[*_]*[ -])\p{L}{5,}|(?<=\p{Sc}['’ ]?|\b[A-Z]{3} )\p{L}{1,3}(?![\p{L}\d])/gu,
    ),
  ]
    .filter(([word]) => findScale(word) !== undefined)
    .filter(({ index }) =>
      findSpelled(fold(/\p{L}*[ -]$/u.exec(text.slice(Math.max(0, index - 20), index))?.[0] ?? '')).every(
        ({ locale }) => locale !== 'en',
      ),
    )
    .flatMap(([word]) => findScale(word) ?? []);
  // Matches `000` or `000s` outside a number, or a currency in thousands, such as `TEUR` or `kUSD`.
  const hasThousands = /(?<![\d.,]|\d['’ ])000s?\b|\b[Tk](?:EUR|USD|CHF|€)/.test(text);
  return [...new Set([...named, ...(hasThousands ? [1e3] : [])])];
}

const word = '(°? ?[\\p{L}]+|[\\p{Sc}%])';
const nextWord = new RegExp(`^[*_)]*[ -]?${word}[*_]*`, 'u');
const rate = new RegExp(`^\\.?(?: ?/ ?| \\p{L}{1,4} )${word}`, 'u');
/** A dash after a number or a word joins them, and one at the start of a line may begin a list item. */
const prefix =
  /(?:(?<![\p{L}\d%)]|\d )([-−–+(]))?(?:(?:\p{Lu}{1,2})?(\p{Sc}|\b[A-Z]{3}) ?)?(?:(?<![\p{L}\d%)]|\d )([-−–+(]))?$/u;

/** The sign, scale and units that stand beside a number. */
function readAround(before: string, number: string, after: string) {
  const [lead = '', outer, currency = '', inner] = prefix.exec(before) ?? [];
  const leading = /^(\p{Sc}|[A-Z]{3})$/u.test(currency) ? findUnit(currency)?.units : undefined;
  let rest = after;
  /** Consumes the next word or two, if `find` knows them. */
  function take<T>(find: (word: string) => T | undefined, skippedMax = 0): T | undefined {
    for (let from = rest, skipped = 0; skipped <= skippedMax; skipped += 1) {
      const [first = '', firstWord = ''] = nextWord.exec(from) ?? [];
      const [second = '', secondWord = ''] = nextWord.exec(from.slice(first.length)) ?? [];
      const length =
        secondWord !== '' && find(firstWord + secondWord) !== undefined
          ? (first + second).length
          : first.length;
      let found: ReturnType<typeof find> | undefined;
      if (length > first.length) found = find(firstWord + secondWord);
      else if (firstWord !== '') found = find(firstWord);

      from = from.slice(length);
      if (found !== undefined) rest = from;
      // A short word begins another phrase, as in "45 for years", and a plural is the thing that is counted.
      if (found !== undefined || /^.{0,4}$|s$/u.test(firstWord)) return found;
    }
    return undefined;
  }
  // The word after the number, without a plural `s`: `day` in `3 days` and in `3-day`.
  const noun = /^[*_]*[ -](\p{L}+?)s?(?!\p{L})/u.exec(after)?.[1]?.toLowerCase();
  // "24 m" may be metres or millions, but "£24m" is not a length.
  const isAmbiguous = leading === undefined && /^ ?[mt](?!\p{L}| ?\p{Sc}| [A-Z]{3}| eur)/u.test(after);
  const scale = isAmbiguous ? undefined : take(findScale);
  if (scale !== undefined && /^\. (?:\p{Sc}|E(?:UR|uro)|USD|CHF)/u.test(rest)) rest = rest.slice(1);
  const trailing = leading ? undefined : take((word) => findUnit(word)?.units, 1);
  const units = leading ?? trailing;
  const [perText = '', perWord = ''] = rate.exec(rest) ?? [];
  // "$24 per seat per month"
  const period = /^( \p{L}{3} |\/)\p{L}+\1(\p{L}{2,})/u.exec(rest)?.[2] ?? '';
  const per = units && perWord.length > 1 ? findUnit(perWord)?.units : undefined;
  // "3 to 4 million"
  const shared = /^(?: ?[-–] ?| \p{L}{1,3} )\p{Sc}?[\d.,]+ ?(\p{L}+)/u.exec(after)?.[1];
  const mark = (inner ?? outer)?.replace(/[−–]/, '-');
  const sign = mark === '(' && !/^ ?[%\p{Sc}]?\)/u.test(after) ? undefined : (mark as Fact['sign']);
  const tail = after.slice(0, after.length - rest.length + (per ? perText.length : 0));
  return {
    scales: scale
      ? [scale]
      : [
          1,
          ...[isAmbiguous && findScale(after.trim()[0]!), shared && findScale(shared)].filter(
            (factor) => typeof factor === 'number',
          ),
        ],
    units: isAmbiguous && after.startsWith('m') ? undefined : units,
    per,
    sign,
    noun,
    period: per ?? findUnit(period)?.units,
    code:
      [currency, /^ ?(?:\p{Ll}+ )?([A-Z]{3})\b/u.exec(after)?.[1] ?? ''].find(isCurrencyCode) ??
      /^ ?(?:sq\.? ?(m|ft)|(m)sq)\b/.exec(after)?.slice(1).join(''),
    before: (
      before
        .slice(0, before.length - lead.length)
        .toLowerCase()
        .match(/\p{L}+/gu) ?? []
    ).slice(-2),
    phrase: `${lead.replace('(', '')}${number}${tail}`.replaceAll(/[*_)]/g, ''),
  };
}

/** The number words of one language are ordinary words of others, so outside English a unit of that language must follow. */
function findSpelledNumbers(text: string) {
  const words = [...text.matchAll(/[\p{L}\p{M}]+/gu)].map(({ 0: word, index }) => ({
    word,
    folded: fold(word),
    index,
    end: index + word.length,
  }));
  const spelledNumbers: { at: number; text: string; value: number }[] = [];
  for (let first = 0; first < words.length; first += 1) {
    let joined = '';
    let best = { last: -1, value: 0 };
    for (let last = first; last < Math.min(words.length, first + spelledWordsMax); last += 1) {
      if (last > first && !/^[ -]$/.test(text.slice(words[last - 1]!.end, words[last]!.index))) break;
      joined += words[last]!.folded;
      const next = words[last + 1];
      const spelled = findSpelled(joined).find(
        ({ locale }) =>
          locale === 'en' || (next?.index === words[last]!.end + 1 && isUnitIn(locale, next.word)),
      );
      if (spelled !== undefined) best = { last, value: spelled.value };
    }
    const at = words[first]!.index;
    if (best.last >= 0 && text[at - 1] !== '-') {
      spelledNumbers.push({ at, text: text.slice(at, words[best.last]!.end), value: best.value });
    }
    first = Math.max(first, best.last);
  }
  return spelledNumbers;
}

/** Danish "to time" is two hours, but its plural would be "timer". */
const isUnitIn = (locale: string, written: string) =>
  written !== 'time' &&
  findUnit(written)?.locales.has(locale) === true &&
  !findUnit(written)!.locales.has('en');

/** "1,250" is 1250 or 1.25. A text such as "2.2.1" is read as itself. */
function readNumber(text: string): readonly string[] {
  const plain = text.replaceAll(/[ '’]/g, '');
  const readings = [
    /^(\d+|[1-9]\d{0,2}(,\d{2,3})*,\d{3})(\.\d+)?$/.test(plain) ? plain.replaceAll(',', '') : [],
    /^(\d+|[1-9]\d{0,2}(\.\d{3})+)(,\d+)?$/.test(plain) ? plain.replaceAll('.', '').replace(',', '.') : [],
  ].flat();
  return readings.length === 0 ? [plain] : [...new Set(readings)];
}
