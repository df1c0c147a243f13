/** English wordings that ask the same. Words that may name two columns of a table (price and cost, sales and revenue) are not here. */

/** Each line: the term, then what stands for it. The term `-` is for words that add nothing. */
const lines = `
  -: the, please, kindly, thanks, thank you, can you, could you, would you, will you, tell me, show me, give me, let me know
  -: i want to know, i would like to know, id like to know, i need to know, do you know, i wonder, i need, i want, id like, i would like, for me
  -: what, which, whats, is, are, do, does, has, have, is there, are there, there are, there is
  -: calculate, compute, work out, figure out, find out, determine, identify, find, how much is, how high is
  was: were, did, had
  who: whos
  where: wheres
  not: dont, doesnt, isnt, arent
  this: these, the attached, this attached
  this-data: this data, the data, these data, this table, the table, this dataset, the dataset, this data set, this file, the file, this csv, this spreadsheet, this sheet, the attached file, the attached table, the attached data
  this-text: this text, the text, this document, the document, these notes, the notes, the attached text, the attached document
  stands-out: stands out, stand out, sticks out, stick out, jumps out, notable, noteworthy, remarkable, striking, unusual, anything unusual, anything notable, anything remarkable, anything stand out
  outliers: anomalies, unusual values, extreme values
  average: mean, avg, on average, arithmetic mean
  total: sum, in total, altogether, add up, sum total
  how-many: how many, the number of, count the, the count of
  maximum: the max, highest, the most
  minimum: the min, lowest, the least
  largest: biggest
  fastest: quickest
  cheapest: least expensive
  most-common: the most common, the most frequent, commonest
  per: for each, for every, in each, of each, broken down by, grouped by, split by
  about: regarding, concerning
  summarise: summarize, summary of, a summary of, write a summary of, recap
  short: brief, concise, briefly
  analyse: analyze, an analysis of, examine
  profile: a profile of
  explain: an explanation of
  describe: a description of
  compare: a comparison of
  list: a list of, enumerate
  write: compose, draft
  chart: graph, plot, diagram
  charts: graphs, plots, diagrams
  draw-chart: draw a chart of, draw a graph of, make a chart of, make a graph of, create a chart of, a chart of, a graph of, a plot of, visualise, visualize
  rows: records, entries
  keywords: key words, key terms
  why: how come, for what reason, the reason that
  when: at what time
  how-to: how to, how do i, how can i, how does one, how do you
  must: have to, has to, need to, needs to
  start: begin
  starts: begins
  end: finish
  buy: purchase
  bought: purchased
  fix: repair, mend
  sells: sell
  percent: per cent, %
  km: kilometres, kilometers
  kg: kilograms, kilos
  metres: meters
  litres: liters
  colour: color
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

/** Turns of a sentence of terms, each with the plainer one that asks the same. */
export const constructions: readonly (readonly [RegExp, string])[] = [
  [/^chart /, 'draw-chart '],
  [/^explain (how|why) /, '$1 '],
  [/^(how .+ work)s$/, '$1'],
  [/^convert (\d.*) (?:to|into) (\S+)$/, '$1 in $2'],
  [/^each (\S+) ((?:average|total|median) .+)$/, '$2 per $1'],
  [/\b(average|total|median) of (price|value|amount|cost|score|age|fee|temperature)s\b/, '$1 $2'],
  [/\b((?:average|total|median|how-many|draw-chart) \S+(?: price)?) by (?=\p{Ll})/u, '$1 per '],
  [/\bsells (?:maximum|most)$/, 'maximum sales'],
  [/ (?:in|of|about) this-data\b/, ' this-data'],
];

const anyOf = (words: string): RegExp => new RegExp(`\\b(${words.trim().split(/\s+/).join('|')})\\b`, 'i');

/** The request is about its own words, or holds code: no word of it may be exchanged. */
export const aboutWords =
  anyOf(`translate translation spell rewrite rephrase proofread correct grammar rhymes? anagram
  synonyms? antonym opposite words? letters characters sentence phrase regex say means meaning define called named titled`);

/** The answer changes by itself, or is meant to differ each time. */
export const fleeting =
  anyOf(`now today tonight tomorrow yesterday current currently latest newest recent recently still yet
  remember earlier did\\s(i|you) ago weather news status time\\sis\\sit day\\sis\\sit random randomly another again (this|next|last)\\s(hour|morning|week|month|year)`);

/** Something is to be done: asked again, it is to be done again. */
export const deeds =
  anyOf(`send mail email post publish deploy restart delete remove cancel book reserve pay transfer notify
  remind schedule run execute install update upload save commit push merge write\\s.{0,80}\\s(to|into)`);

/** How a request for knowledge begins. */
export const inquiry = new RegExp(
  `^((please|kindly|briefly|(can|could|would|will) you),? )*${
    anyOf(`what which who where when why how is are was were does do\\syou did any anything
    tell\\sme show give\\sme let\\sme\\sknow i.{1,15}\\sknow list name find identify determine count calculate compute work\\sout add\\sup sum total average mean convert
    summari[sz]e explain describe compare analy[sz]e examine profile translate draw plot chart visuali[sz]e write draft compose`)
      .source
  }`,
  'i',
);
