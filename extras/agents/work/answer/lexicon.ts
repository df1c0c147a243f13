/** English vocabulary for questions about tables: column synonyms and words that request an aggregate. Data only. */
import { stopWords } from '../../../../protocol/text/common-words.ts';
import type { Aggregate, AskedPeriod, Compare } from './query.ts';

/** Groups of synonyms for column names, separated by commas. */
export const synonyms = `
  revenue earnings income sales turnover takings proceeds gross, amount total sum value payment paid,
  price cost fee charge fare, spend spent spending expense expenditure cost outlay, customer client buyer
  purchaser shopper, product item article goods merchandise crop, quantity qty units pieces pcs volume,
  country nation state land nationality, city town municipality, region area district territory zone
  neighbourhood borough, employee staff worker colleague, salary wage pay earnings income compensation, gender
  sex, category kind type sort class genre, name title label, weight mass weigh, speed velocity pace, profit
  gain, temperature temp heat, duration time length, score points mark grade rating result, department dept
  division team unit, company firm business employer, supplier vendor provider, population pop inhabitants
  residents people, phone telephone mobile, email mail, shop store branch outlet, author writer, film movie,
  vehicle car automobile model, discount reduction rebate, stock inventory, order purchase, student pupil,
  teacher instructor trainer coach, doctor physician, power horsepower hp, energy electricity kwh consumption,
  rain rainfall precipitation, date day when, id number no nr, job occupation profession position role, seller
  salesperson salesman rep agent, height elevation altitude, ad ads advertising marketing, pickup start origin
  departure from, dropoff end destination arrival to`;

/** Groups of related words. A true synonym is preferred to them. */
export const related = `
  revenue earnings income sales turnover takings proceeds amount total payment spend spent paid money sum
  worth, people passengers visitors guests attendance, price amount value worth, quantity count number amount,
  customer employee person name, city place location country region, product name model`;

/** Quantities that are snapshots in time. For several dates the latest value is meant, never the sum. */
export const states = 'population pop inhabitants residents gdp headcount members subscribers followers debt';

/** The columns that "who" may refer to, the most likely first. */
export const people =
  'customer employee person player student patient member passenger driver author artist athlete winner user seller rep manager runner participant victim rider reader respondent name';

/** Generic words for a person. */
export const anybody = 'people person anyone anybody';

/** Names of columns that hold levels, whose sum is meaningless. All other numeric columns can be summed. */
export const levels =
  'price rate temperature temp ppm bpm capita percap life age height weight mass length width depth speed power horsepower score mark rating grade percent percentage pct ratio average avg mean median per elevation altitude magnitude humidity pressure density mpg acceleration index rank level position satisfaction yield latitude longitude expectancy fertility size area wind open close high low';

/**
 * The columns that "much", "most" and "sold best" refer to when the question names none: money first, then quantities.
 */
export const money =
  'revenue sales turnover amount total spend spending paid payment earnings income value price cost salary';
export const pieces = 'quantity units pieces stock sold orders volume tonnes tons kg';

/**
 * Adjectives and their opposites, with the columns they speak of: `-` where more of it is less in the column, `@date`
 * for any date, `*` for any, `+` where it adds up, `rows` for their number.
 */
const adjectives = `
  expensive costly dear pricey / cheap: price cost amount fee value budget fare rent rate; heavy / light:
  weight mass; high tall / low: height elevation altitude *; large big great / small little: size area
  population amount total revenue quantity value rows; long / short: length duration distance time days hours
  minutes nights; old / young: age -year -birth -born -founded -built; new recent late / early: @date year
  -age; fast quick / slow: speed velocity -time -duration -hours -minutes -days; hard difficult tough / easy:
  difficulty -score -mark -grade -points -rating; hot warm / cold cool: temperature temp; rich wealthy / poor:
  wealth income gdp salary revenue; strong powerful / weak: power strength horsepower magnitude; deep /
  shallow: depth; wide / narrow: width; far further / near close: distance km miles kilometers mileage;
  populous populated: population +; profitable lucrative: profit margin revenue +; good / bad: score rating
  points mark grade result revenue sales *; happy satisfied / unhappy: satisfaction happiness rating score;
  wet rainy / dry: rain precipitation rainfall humidity +; windy: wind; deadly: deaths killed casualties`;
const irregular = ['good better best', 'bad worse worst', 'far farther farthest', 'further further furthest'];

/** Verbs in questions, each with the names of the columns that measure it. */
const verbs = `
  earn earns earned: salary revenue earnings income sales amount total; sell sells sold selling buy buys
  bought order ordered placed purchased: *; pay pays paid spend spends spent: spending spend paid amount total
  cost price salary revenue; cost costs: price cost budget amount total; made make makes bring brings brought
  take takes took charge charged billed invoiced: revenue *; weigh weighs: weight mass; last lasts lasted: duration length time days; scored
  score: score points goals mark; travelled travel: distance; produced produce harvested harvest delivered
  deliver made: *`;

/**
 * The role of a piece of a question, as one character, so that grammar rules can be regular expressions.
 * - Table: `Q` quantity column, `N` other column, `D` date column, `V` cell values, `R` noun for the rows.
 * - Literals: `#` number, `@` day, `U` unit.
 * - Produced by rules: `=` conditions, `G` groups, `>` groups filtered by size.
 * - Requests: `a` aggregate, `o` order, `h` how many, `m` how much, `s` share, `f` difference.
 * - Grammar: `k` comparison with what follows, `l` comparison with what precedes, `b` between, `x` not, `z` missing,
 *   `e` for each, `y` by, `w` which, `j` and, `r` or, `t` versus, `d` period, `n` rank, `i` to be, `g` other verb, `p`
 *   preposition, `;` end of sentence, `,` comma, ` ` ignored.
 * - `!` belongs to another domain, and `u` is unknown.
 */
export type Tag = CharsOf<'QNDVR#@U=G>aohmsfklbxzeywjrtdnigp;, !u'>;
type CharsOf<Text> = Text extends `${infer First}${infer Rest}` ? First | CharsOf<Rest> : never;

export interface Sign {
  readonly tag: Tag;
  readonly aggregates?: readonly Aggregate[];
  readonly order?: 'most' | 'least';
  readonly compare?: Compare;
  readonly period?: AskedPeriod;
  /** Columns that the words speak of, as in {@link adjectives}. */
  readonly hints?: readonly string[];
  /** True if the ranking is by number of rows. */
  readonly isCount?: boolean;
}

const aggregate = (...aggregates: readonly Aggregate[]): Sign => ({ tag: 'a', aggregates });
const most = { tag: 'o', order: 'most' } as const;
const least = { tag: 'o', order: 'least' } as const;
const any = { hints: ['*'] };
const often = { isCount: true, hints: ['visits', 'frequency'] };
const mostOften = { ...most, ...often };
const leastOften = { ...least, ...often };
const inTime = { hints: ['@date', 'year'] };
const above = { compare: 'above' } as const;
const below = { compare: 'below' } as const;
const from = { compare: 'from' } as const;
const upto = { compare: 'upto' } as const;
const deaths = ['deaths', 'killed', 'casualties', 'fatalities', '-survived', '-alive'];

const plainSigns: readonly (readonly [words: string, sign: Sign])[] = [
  ['average|mean|avg|on average|typical|typically|averaged|averages', aggregate('mean')],
  ['median|middle value', aggregate('median')],
  ['total|sum|altogether|in total|in all|add up|sum up|overall|combined|totals', aggregate('sum')],
  ['standard deviation|std|stddev|std dev', aggregate('deviation')],
  ['different|distinct|unique', aggregate('distinct')],
  ['correlation|correlate|correlated|correlations|relationship|link', aggregate('correlation')],
  ['range|spread', aggregate('min', 'max')],
  ['died|die|killed|kill|kills', { tag: 'g', isCount: true, hints: deaths }],
  ['lose money|lost money|make a loss|made a loss', { tag: 'g', hints: ['profit', 'loss'] }],
  ['how much money', { tag: 'm', hints: ['revenue'] }],
  ['most|maximum|max|top|peak|leading|more|most money', { ...most, ...any }],
  ['least|minimum|min|fewest|bottom|fewer|less', { ...least, ...any }],
  ['most often|more often|most frequently|most common|most frequent|busiest|most popular', mostOften],
  ['used the most|used most|most used', mostOften],
  ['used the least|used least|least used', leastOften],
  ['least often|less often|least frequently|least common|rarest|quietest|least popular', leastOften],
  ['last|most recently', { ...most, ...inTime }],
  ['first', { ...least, ...inTime }],
  ['more than|over|above|greater than|exceeding|beyond|exceeds|exceed', { tag: 'k', ...above }],
  ['less than|under|below|fewer than', { tag: 'k', ...below }],
  ['at least|no less than|not less than|minimum of|no fewer than', { tag: 'k', ...from }],
  ['at most|no more than|not more than|up to|maximum of', { tag: 'k', ...upto }],
  ['or more|or higher|or above|or over|or older|or later|and above', { tag: 'l', ...from }],
  ['or less|or fewer|or lower|or below|or under|or younger|or earlier', { tag: 'l', ...upto }],
  ['exactly|equal to|equals|equal', { tag: 'k', compare: 'equal' }],
  ['after|later than', { tag: 'k', ...inTime, ...above }],
  ['before|earlier than|prior to', { tag: 'k', ...inTime, ...below }],
  ['since', { tag: 'k', ...inTime, ...from }],
  ['until|till|through', { tag: 'k', ...inTime, ...upto }],
];

/** Function words and period names, listed by their {@link Tag}. */
const grammar = `
  h: how many, number of, count of, the count, count, how often, how many times, counts, the number; m: how
  much, what amount; b: between; e: each, every, per, for each, for every, in each, of each, by each, in
  every, of every, across, grouped by, broken down by, split by, group by, depending on; y: by, according to;
  s: share, percentage, percent, proportion, fraction, %, what part, ratio; f: change, changed, increase,
  increased, decrease, growth, grow, grew, rise, rose, drop, dropped, fall, fell, decline, difference, differ,
  differs, gap, how much more, how many more, how much less, how many fewer; x: not, non, except, except for,
  outside, without, excluding, other than, apart from, never, besides, no, zero, lack, lacking, out of,
  leaving out, ignoring, not counting, not including, didn't, don't, doesn't, isn't, aren't, wasn't, weren't,
  haven't, hasn't, hadn't; z: missing, empty, blank; w: which, what, who, whose, where, when, list, show,
  name, whom, whats; i: is, are, was, were, has, have, had, been, be, does, do, did, comes, come, came,
  belong, belongs; j: and, plus, as well as, and also; r: or; t: vs, versus, compared to, compared with, than,
  against, compare; p: in, from, to, into, as, with, for, on, at, during, within, of, among, through`;
const periods = `
  year: year, years, yearly, annual, annually; quarter: quarter, quarters, quarterly; month: month, months,
  monthly; week: week, weeks, weekly; day: day, days, daily, date, dates; weekday: weekday, weekdays, day of
  the week, day of week; hour: hour, hours, hourly, hour of the day, hour of day, time of the day; decade:
  decade, decades`;

/** Filler words that do not affect the requested result. */
const fillers =
  "please tell give find get see know want need like let lets compute calculate work out determine figure figures value values whole entire recorded listed given display print return look many thanks thank thx cheers hello hey hi dear pls quick got use used uses hold holds happen happened occur occurred appear exist s degree degrees ° lie lies stand situated located found live lives living go went goes place single individual about approximately roughly actually one ones yet far ago code codes question answer data i'm i'd what's now ever";
/** Words that refer to the file itself. */
const fileWords = 'table data dataset file list spreadsheet sheet column columns field csv document';

/** Words that show that a request wants something other than a single value. */
const others =
  'chart charts plot graph draw diagram histogram trend trends outlier outliers anomaly anomalies forecast predict prediction convert export clean report profile unusual odd strange summary summarise summarize analyse analyze analysis describe insight insights visualise visualize why explain translate write';

const pairsOf = (text: string): readonly (readonly string[])[] =>
  Array.from(text.replace(/\s+/g, ' ').split('; '), (line) => line.trim().split(': '));
/** The meaning of each known phrase, keyed by its words joined with single spaces. */
export const signs = new Map<string, Sign>();
const put = (phrases: Iterable<string>, sign: Sign): void => {
  for (const phrase of phrases) signs.set(phrase, sign);
};
put([...stopWords, ...fillers.split(' ')], { tag: ' ' });
put(['years old', 'year old', 'years of age', 'good morning', 'good afternoon', 'i mean'], { tag: ' ' });
for (const word of fileWords.split(' ')) {
  put([word, `this ${word}`, `the ${word}`, `my ${word}`, `in ${word}`], { tag: ' ' });
}
put(others.split(' '), { tag: '!' });
for (const [forms = '', hints = ''] of pairsOf(verbs)) {
  put(forms.split(' '), { tag: 'g', hints: hints.split(' ') });
}
for (const [words, sign] of plainSigns) put(words.split('|'), sign);
for (const [tag, words = ''] of pairsOf(grammar)) put(words.split(', '), { tag: tag as Tag });
for (const [name, words = ''] of pairsOf(periods)) {
  put(words.split(', '), { tag: 'd', period: name as AskedPeriod });
}
// People leave the apostrophe out.
for (const [phrase, sign] of [...signs]) if (phrase.endsWith("n't")) put([phrase.replace("'", '')], sign);
for (const [words = '', columns = ''] of pairsOf(adjectives)) {
  for (const [at, side] of words.split(' / ').entries()) {
    for (const word of side.split(' ')) grade(word, at === 1, columns.split(' '));
  }
}

function grade(word: string, isLow: boolean, hints: readonly string[]): void {
  const [up, down] = isLow ? [least, most] : [most, least];
  const [over, under] = isLow ? [below, above] : [above, below];
  const [more = '', extreme = ''] = gradesOf(word);
  put([`more ${word}`, `most ${word}`], { ...up, hints });
  // Only short adjectives have "-er" and "-est" forms.
  if (word.length < 8) put([more, extreme], { ...up, hints });
  put([`less ${word}`, `least ${word}`], { ...down, hints });
  put([`${more} than`, `more ${word} than`], { tag: 'k', ...over, hints });
  put([`less ${word} than`], { tag: 'k', ...under, hints });
  if (!signs.has(`how ${word}`)) put([`how ${word}`], { tag: 'w', hints });
}

/** Returns the comparative and superlative of an adjective, such as "bigger" and "biggest". */
function gradesOf(word: string): readonly string[] {
  const known = irregular.find((forms) => forms.startsWith(word));
  if (known !== undefined) return known.split(' ').slice(1);
  const isDoubled = /^[^aeiou]+[aeiou][^aeiouwy]$/.test(word);
  const root = isDoubled ? word + word.at(-1) : word.replace(/e$/, '').replace(/(?<=[^aeiou])y$/, 'i');
  return [`${root}er`, `${root}est`];
}

export const weekdays = 'sunday monday tuesday wednesday thursday friday saturday'.split(' ');

export const ordinals = 'first second third fourth fifth sixth seventh eighth ninth tenth'.split(' ');

export const numberWords =
  'zero one two three four five six seven eight nine ten eleven twelve thirteen fourteen fifteen'.split(' ');

const scaleValues = { hundred: 100, thousand: 1e3, k: 1e3, million: 1e6, billion: 1e9, '%': 1, percent: 1 };
export const scales = new Map(Object.entries(scaleValues));
