/** English phrases that ask the same, and the turns of a sentence. Single words are matched in `same-word.ts`. */

/** Each line: the term, then what stands for it. The term `-` is for words that add nothing. */
const lines = `
  -: the, a, an, please, kindly, thanks, thank you, can you, could you, would you, will you, tell me, show me, give me, let me know
  -: i want to know, i would like to know, id like to know, i need to know, do you know, i wonder, id like, i would like, id like to see
  -: what, which, that, do, does, did, actually
  be: is, are, am, was, were, whats, has been, have been, is there, are there, there are, there is, were there, there were, exist
  with: has, have, had, having, contain, contains, containing
  who be: whos
  who: whom, which person, what person
  where be: wheres
  where: in what place, in which place
  not: dont, doesnt, didnt
  be not: isnt, arent, wasnt, werent
  this: these, the attached, this attached
  this-data: this data, the data, these data, this table, the table, this dataset, the dataset, this data set, this file, the file, this csv, the csv, this spreadsheet, the spreadsheet, this sheet, the attached file, the attached table, the attached data
  this-text: this text, the text, this document, the document, these notes, the notes, the attached text, the attached document
  stands-out: stands out, stand out, sticks out, stick out, jumps out, notable, noteworthy, remarkable, striking, unusual
  outliers: anomalies, unusual values, extreme values
  average: mean, avg, on average, arithmetic mean
  total: sum, in total, altogether, add up, sum total, summed, combined, grand total
  how-many: how many, the number of, the total number of, count the, the count of, count how many
  how-much: how much
  maximum: the max, highest, most, greatest
  minimum: the min, lowest, least, fewest
  at-most: at most, no more than
  at-least: at least, no less than, no fewer than
  largest: biggest
  fastest: quickest
  cheapest: least expensive
  priciest: most expensive, costliest
  commonest: most common, most frequent, most often, most frequently
  per: for each, for every, in each, in every, of each, of every, broken down by, grouped by, split by
  each: every
  about: regarding, concerning
  to: into, in order to
  summarise: summarize, a summary of, summary of, write a summary of, recap
  short: brief, concise, briefly
  analyse: analyze, an analysis of
  profile: a profile of
  explain: an explanation of
  describe: a description of
  compare: a comparison of
  list: a list of, enumerate
  chart: graph, plot, diagram
  charts: graphs, plots, diagrams
  rows: records, entries
  keywords: key words, key terms
  why: how come, for what reason, the reason that, the reason why
  when: at what time, what time
  how-to: how to, how do i, how can i, how should i, how would i, how does one, how can one, how do you, how can you, the way to, the steps to
  must: have to, has to, need to, needs to
  buy: purchase
  bought: purchased
  fix: repair, mend
  end: finish
  remove: get rid of
  percent: per cent, %
  km: kilometres, kilometers
  kg: kilograms, kilos
  metres: meters
  litres: liters
  ${'two three four five six seven eight nine ten'
    .split(' ')
    .map((word, at) => `${at + 2}: ${word}`)
    .join('\n')}
`;

/** From a wording to its term. */
export const wordings: ReadonlyMap<string, string> = new Map(
  lines
    .trim()
    .split('\n')
    .flatMap((line) => {
      const [term = '', others = ''] = line.trim().split(': ');
      return others.split(', ').map((wording) => [wording, term] as const);
    }),
);
export const wordingWordsMax = 5;

/** Words that say how the others belong together. None has a synonym, and no turn moves a noun across one. */
export const joints =
  `be with of in on at for from to by per than as and or not no nor never only without except but if
  before after since until between over under above below about each all any some more less who where when why how how-many how-much
  how-to must can may should will would up down off out`.split(/\s+/);

const word = `(?!(?:${joints.join('|')})(?= |$))[^ ]+`;
const shorthands: Readonly<Record<string, string>> = {
  NOUN: `(${word}(?: ${word}){0,3})`,
  WORD: `(${word})`,
  SUM: '(average|total|median|maximum|minimum)',
  MOST: '(maximum|minimum|\\p{Ll}+est)',
};

/** Figures keep their order, and so do sums: the total of averages is not the average of totals. */
const movable = '(?![^\\p{L}]|(?:average|total|median|maximum|minimum) of)';

/** "How deep is it?" asks for its depth. */
const measures =
  'tall:height high:height long:length deep:depth wide:width big:size large:size old:age heavy:weight fast:speed expensive:price'
    .split(' ')
    .map((pair) => pair.replace(/(.+):(.+)/, '^how $1 be (.+) → $2 of $$1'));

/** Each line: a run of terms, and another that asks the same. A turn never changes who does what to whom. */
const turnLines = `
  ^(?:calculate|compute|work out|figure out|find out|determine|identify|find|show|display|list|name|give|i need|i want)(?: all)? (?!of )(.+) → $1
  ^(?:be|how-much be|how high be) (?:any |anything )?(.+) → $1
  ^(?:any|anything) (.+) → $1
  ^(?:explain|describe)(?: to me)? ((?:how|how-to|why|difference) .+) → $1
  ^explain (.+) be$ → $1
  ^name of (.+) → $1
  ^number of (.+) → how-many $1
  ^(?:compose|draft) (.+) → write $1
  ^(?:(?:draw |make |create )?chart(?: of| showing)?|visuali[sz]e) (.+) → draw-chart $1
  ^(?:make|create) WORD chart → draw $1 chart
  ^short (summarise|explain|describe) (.+) → $1 $2 short
  ^convert (\\d.*) to WORD$ → $1 in $2
  ^how-many WORD (?:be in|be|in|make) (\\d.*) → $2 in $1
  (.+) (?:in|of|about|for) this-data → $1
  ^(.+) this-data with$ → $1
  ^(how-many .+) (?:we with|total)$ → $1
  ^how-many NOUN NOUN with$ → how-many $1 of $2
  ^how-many people live in (.+) → population of $1
  ^how-many (?:inhabitants|residents) of (.+) → population of $1
  ^(?:how-much )?NOUN costs?$ → price of $1
  ^how-much be NOUN$ → price of $1
  ^(?:how-much )?NOUN weighs?$ → weight of $1
  ^how far be (?:it from )?NOUN (?:from|to) NOUN$ → distance from $1 to $2
  ^distance between NOUN and NOUN$ → distance from $1 to $2
  ^how (?:be )?NOUN (?:differs?|different) from NOUN$ → difference between $1 and $2
  ^how NOUN and NOUN differ$ → difference between $1 and $2
  ^how (?:long|much time) it takes? to (.+) → how-much time it take to $1
  ^(where .+) (?:located|situated)$ → $1
  ^causes? of (.+) → causes $1
  ^NOUN be caused by$ → causes $1
  ^by who be NOUN WORD$ → who $2 $1
  ^who be NOUN WORD by$ → who $2 $1
  ^who be (?:author|writer) of (.+) → who wrote $1
  ^who be (invent|found|paint|compos|direct|design|discover|creat)[eo]r of (.+) → who $1ed $2
  ^who be (own|lead|manage|maintain)e?r of (.+) → who $1s $2
  ^(who|where|when|why|how \\p{Ll}+) NOUN be$ → $1 be $2
  ^(where|when|why|how) NOUN be WORD$ → $1 be $2 $3
  ^((?:how-many )?)NOUN be (\\p{Ll}+(?:ed|ing)|unpaid|paid|open|late|empty|overdue) → $1$3 $2
  ^NOUN be MOST → $2 $1
  ^NOUN (in|of) NOUN be MOST$ → $4 $1 $2 $3
  ^in NOUN be NOUN MOST$ → $1 with $3 $2
  (?:makes?|made|generate[sd]?|earn(?:s|ed)?|brings? in|brought in) MOST (revenue|profit|sales|income) → with $1 $2
  (?:sells?|sold) (?:maximum|best)$ → with maximum sales
  with largest (revenue|profit|sales|income|total|average) → with maximum $1
  with smallest (revenue|profit|sales|income|total|average) → with minimum $1
  SUM (?:of all|of|all) NOUN → $1 $2
  ^(?!average|total)NOUN((?: (?:per|of|in) .+)?) (average|total)$ → $3 $1$2
  ^how-much NOUN (?:be |we make |we with )?(total|average)$ → $2 $1
  ^how-much NOUN each WORD (?:make|earn|generate|bring in|with)( total| average)?$ → $1 per $2$3
  ^top WORD by NOUN$ → $1 with maximum $2
  ^each WORD SUM NOUN$ → $2 $3 per $1
  ^(average|total|median|how-many|draw-chart) NOUN by (\\p{Ll}+) → $1 $2 per $3
  (month|week|year|quarter|hour)ly NOUN$ → $2 per $1
  (?:more than|greater than|higher than|over) (\\d[^ ]*) → above $1
  (?:less than|fewer than|lower than|under) (\\d[^ ]*) → below $1
  (in \\d{4}) ((?:in|per|for) ${word})$ → $2 $1
  ${movable}WORD (?:of|in|for) NOUN → $2 $1
  ${movable}NOUN (?:of|in|for) NOUN → $2 $1
`;

export const turns: readonly (readonly [RegExp, string])[] = [
  ...turnLines.trim().split('\n'),
  ...measures,
].map((line) => {
  const [from = '', to = ''] = line.trim().split(' → ');
  const form = from.replace(/NOUN|WORD|SUM|MOST/g, (name) => shorthands[name]!);
  return [new RegExp(`(?<=^| )${form}(?= |$)`, 'u'), to];
});
