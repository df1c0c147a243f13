/** English phrases that ask the same. Single words are matched in `same-word.ts`. */

/** Each line: the term, then what stands for it. The term `-` is for words that add nothing. */
const lines = `
  -: the, a, an, please, kindly, thanks, thank you, can you, could you, would you, will you, tell me, show me, give me, let me know
  -: i want to know, i would like to know, id like to know, i need to know, do you know, i wonder, can i get, can i see, i want to see, let me see, id like, i would like, id like to see
  -: what, which, that, do, does, did, actually
  be: is, are, am, was, were, whats, has been, have been, is there, are there, there are, there is, were there, there were, was there, exist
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
  total: sum, in total, altogether, add up, sum total, summed, combined, grand total, overall, sum up, total up
  how-many: how many, the number of, the total number of, count the, the count of, count how many, a count of
  how-much: how much
  maximum: the max, highest
  most: the highest number of, the largest number of, the greatest number of
  least: fewest, the lowest number of, the smallest number of
  minimum: the min, lowest
  at-most: at most, no more than
  at-least: at least, no less than, no fewer than
  largest: biggest
  fastest: quickest
  cheapest: least expensive
  priciest: most expensive, costliest
  commonest: most common, most frequent, most often, most frequently
  per: for each, for every, in each, in every, of each, of every, broken down by, grouped by, split by, by each, across each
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
  how-to: how to, how do i, how can i, how should i, how would i, how does one, how can one, how do you, how can you, the way to, the steps to, how do we, how can we, the procedure to, the process to
  must: have to, has to, need to, needs to
  distinct: unique
  percentage: proportion
  percentage of: share of, fraction of
  benefits: advantages, upsides, pros
  drawbacks: disadvantages, downsides, cons
  risks: dangers
  symptoms of: signs of
  missing values: empty cells, blank cells, empty values, missing data, missing entries
  duplicate: duplicated
  versus: vs, compared to, compared with
  without: excluding, not counting
  before: prior to, earlier than
  after: later than
  in: during
  we: us
  responsible for: in charge of
  Q1: q1, the first quarter
  Q2: q2, the second quarter
  Q3: q3, the third quarter
  Q4: q4, the fourth quarter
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
