/** Turns of an English sentence that ask the same. They work on its terms (`wordings.ts`), joined by spaces. */

import { pastForms } from './same-word.ts';
import { joints } from './wordings.ts';

const word = `(?!(?:${joints.join('|')})(?= |$))[^ ]+`;
const shorthands: Readonly<Record<string, string>> = {
  NOUN: `(${word}(?: ${word}){0,3})`,
  WORD: `(${word})`,
  SUM: '(average|total|median|maximum|minimum)',
  DONE: `([a-z]+ed|${[...pastForms.keys()].join('|')})`,
  MONEY: '((?:total )?(?:revenue|profit|sales|income|turnover|money))',
  FIGURE:
    '(revenue|profit|sales|income|price|value|amount|salary|score|total|average|number|units|costs?|margin|churn|spend|rate)',
  EARN: '(?:makes?|made|generate[sd]?|earn(?:s|ed)?|brings? in|brought in)',
  MOST: '(maximum|minimum|[a-z]+est)',
};

/** Figures keep their order, and so do sums: the total of averages is not the average of totals. */
const movable = '(?![\\d+−.$€£-]|(?:average|total|median|maximum|minimum) of)';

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
  ^by who be NOUN DONE → who $2~ $1
  ^who be NOUN DONE by$ → who $2~ $1
  ^(when|where|why|how|how often|yes/no if) NOUN gets? DONE → $1 be $2 $3
  ^yes/no if (?:be it possible to|be i (?:able|allowed) to|be way to|may i) → yes/no if can i
  ^where can (?:i|we|one) find → where be
  ^(where|when) (?:can|should) i → $1 i
  ^(?:process|procedure|steps) for ([a-z]+)ing → how-to $1ed~
  ^NOUN (?:limit|cap) → maximum $1
  ^(?:limit|cap) (?:on|for) → maximum
  ^(how-many) (days|hours|weeks) of WORD → $1 $3 $2
  ^how be NOUN DONE → how-to $2~ $1
  ^(how-much|how-many|how|when|where|why|yes/no if) be NOUN DONE by NOUN → $1 $4 $3~ $2
  ^((?:how-many |how-much )?)NOUN be DONE by NOUN → $1$2 $4 $3~
  ^((?:how-many )?)NOUN who (?!we )(.+) → $1$2 $3
  ^(how-many WORD) with DONE(?=$| (?:in|their|since)) → $1 $3
  ^how-many (?:employees|people|staff) (?:work in|in|of) NOUN$ → headcount of $1
  ^NOUN headcount$ → headcount of $1
  ^(?:caused?|causes) NOUN to WORD → why $1 $2~
  ^(?:reasons? for|cause of|caused) (fall|drop|decline|decrease|rise|increase) (?:in|of) NOUN → why $2 $1~
  ^how long NOUN take((?: .+)?) average$ → average $1 time$2
  ^in WORD be (most|least) → $1 with $2
  ^yes/no if NOUN with (?:any )?outliers$ → outliers in $1
  ^NOUN be (from|older|younger) → $1 $2
  ^who be (?:author|writer) of (.+) → who wrote $1
  ^who be (invent|found|paint|compos|direct|design|discover|creat)[eo]r of (.+) → who $1ed $2
  ^who be (own|lead|manage|maintain)e?r of (.+) → who $1s $2
  ^(who|where|when|why|how [a-z]+) NOUN be$ → $1 be $2
  ^(where|when|why|how) NOUN be WORD$ → $1 be $2 $3
  ^((?:how-many )?)NOUN be ([a-z]+(?:ed|ing)|unpaid|paid|open|late|empty|overdue) → $1$3 $2
  ^NOUN be MOST → $2 $1
  ^NOUN (in|of) NOUN be MOST$ → $4 $1 $2 $3
  ^in NOUN be NOUN MOST$ → $1 with $3 $2
  (?:sells?|sold) (?:most|best)$ → with maximum sales
  SUM (?:of all|of|all) NOUN → $1 $2
  ^(?!average|total)NOUN((?: (?:per|of|in) .+)?) (average|total)$ → $3 $1$2
  ^how-m(?:any|uch) (.+) (total|average)((?: (?:per|in) .+)?)$ → $2 $1$3
  ^(?:how-much|be) (revenue|sales|profit)(?= (?:in|of|for|per) )(?!.* (?:average|total)) → total $1
  ^how-much (total .+) → $1
  ^how-many units(?!.* (?:average|total)) → total units
  (with maximum|with minimum|by) total (revenue|sales|profit|units) → $1 $2
  (?<=^|draw-chart )total (revenue|sales|profit|units) per → $1 per
  ^(?:break down|breakdown of) NOUN by → $1 per
  ^(revenue|sales|profit|units) by ([a-z]+) → $1 per $2
  ^(\\d+) NOUN with maximum NOUN → top $1 $2 by $3
  ^(?:best-selling|top-selling) WORD → $1 with maximum sales
  ^WORD count → how-many $1
  ^yes/no if (?:be )?NOUN correlated? with NOUN$ → yes/no if be correlation between $1 and $2
  ^yes/no if (?:be )?NOUN and NOUN correlated?$ → yes/no if be correlation between $1 and $2
  (correlation|relationship) (?:between|of) NOUN and NOUN$ → $1 between $3 and $2
  ^compare NOUN (?:with|to|versus) NOUN$ → compare $1 and $2
  ^how NOUN compare (?:with|to) NOUN$ → compare $1 and $2
  ^how long (.+) (?:take|last)$ → how long be $1
  ^(?:how-to say|be) ¶ in WORD$ → translate ¶ to $1
  (policy|rules) (?:on|about) → $1 of
  ^top WORD by NOUN$ → $1 with maximum $2
  ^each WORD SUM NOUN$ → $2 $3 per $1
  ^(average|total|median|how-many|draw-chart) NOUN by ([a-z]+) → $1 $2 per $3
  (month|week|year|quarter|hour)ly NOUN$ → $2 per $1
  (?:more than|greater than|higher than|over) (\\d[^ ]*) → above $1
  (?:less than|fewer than|lower than|under) (\\d[^ ]*) → below $1
  (in \\d{4}) ((?:in|per|for) ${word})$ → $2 $1
`;

/** The same, for words that add nothing where they stand. These are always made, one after the other. */
const trimLines = `
  (.+) (?:in|of|about|for|from) this-data(?=$| (?:per|by|be|with)) → $1
  ^yes/no if (?:this-data|we) with (.+) → yes/no if be $1
  ^(yes/no if be) any (.+) → $1 $2
  FIGURE go up → $1 rise
  FIGURE go down → $1 fall
  how-many different → how-many distinct
  (?:most|largest|greatest|top|peak) FIGURE → maximum $1
  (?:least|smallest) FIGURE → minimum $1
  SUM (?:number|amount) of(?= (?:units|revenue|profit)) → $1
  best MONEY → maximum $1
  worst MONEY → minimum $1
  (?:we )?EARN MOST MONEY → with $1 $2
  MONEY (?:we |be )?EARN → $1
  ^how-much MONEY each WORD (?:EARN|with) → how-much $1 per $2
  ^how-much MONEY NOUN (?:EARN|with) → how-much $1 of $2
  ^(how-many .+) each WORD with$ → $1 per $2
  ^(how-many WORD) each WORD sell( total| average)?$ → $1 sold per $3$4
  ^(how-many WORD) we with → $1
  units (?:be sold|sold|we sell) → units
  (?:sells?|sold) MOST units → with $1 units
  ^(how-m(?:any|uch) WORD) be(?= (?:in|on|per|total|average|each)|$) → $1
  (.+) each (day|week|month|quarter|year) → $1 per $2
  (risks|benefits|drawbacks|costs) (?:come with|(?:be )?involved in|(?:be )?associated with) → $1 of
`;

function readTurn(line: string): readonly [RegExp, string] {
  const [from = '', to = ''] = line.trim().split(' → ');
  const form = from.replace(/[A-Z]{3,}/g, (name) => shorthands[name]!);
  return [new RegExp(`(?<=^| )${form}(?= |$)`), to];
}

export const trims = trimLines.trim().split('\n').map(readTurn);
export const turns = [...turnLines.trim().split('\n'), ...measures].map(readTurn);
/** "Price of bread" is "bread price". Made once, in one of two questions: made in both, "dollars in euros" would meet "euros in dollars". */
export const compoundings = ['WORD', 'NOUN'].map((head) =>
  readTurn(`${movable}${head} (?:of|in|for) NOUN → $2 $1`),
);
