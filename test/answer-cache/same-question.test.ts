import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import {
  createMatcher,
  describeFleeting,
  isAboutAsker,
  listSimilar,
} from '../../client/answer-cache/question/index.ts';
import { openSynonyms } from '../../node/adapters/embedders/open-synonyms.ts';
import { createTableSimilarity } from '../../node/adapters/embedders/open-words.ts';

const synonyms = openSynonyms();
const isSameQuestion = (one: string, other: string) =>
  createMatcher(other, { synonyms })(one).difference === undefined;
const isLasting = (question: string) => describeFleeting(question) === undefined;

const pairs = (lines: string) =>
  lines
    .trim()
    .split('\n')
    .map((line) => line.trim().split(' | ') as [string, string]);

test.each(
  pairs(`
  What stands out in this data? | Is there anything unusual in this table?
  What is the average price per region? | Please compute the mean price for each region.
  What is the average price per region? | For each region, what's the mean of the price?
  What is the average price per region? | mean price by region
  What is the capital of France? | Tell me France's capital, please
  How many rows are in this file? | What is the number of records in the table?
  Which region sells the most? | What region has the highest sales?
  Draw a chart of revenue per month | Plot revenue by month
  Convert 5 miles to km | What is 5 miles in kilometres?
  Why did revenue fall in 2025? | What caused the drop in revenue in 2025?
  How do we calculate retention? | How is retention calculated?
  How much do suppliers owe us? | How much are we owed by suppliers?
  Which orders did Ann approve? | Which orders were approved by Ann?
  How many customers cancelled? | What is the number of customers who canceled?
  What was the VAT in the EU in Q3? | what was the vat in the eu in q3
  When is salary paid? | When do salaries get paid?
  Can I print in colour? | Is it possible to print in color?
  Who wrote Hamlet? | Who is the author of Hamlet?
  How tall is the Eiffel Tower? | What's the Eiffel Tower's height?
  How much does a bike cost? | What is the price of a bicycle?
  How do I choose a lawyer? | How can I select an attorney?
  How many orders were cancelled? | Count the cancelled orders
  Which product has the lowest price? | Find the product with the lowest price
  What does idempotent mean? | Define idempotent
  Which river is the longest? | name the longest river
  What is the total revenue by region? | Sum the revenue for every region
  What is the total revenue? | How much revenue is there in total?
  How many rows are there? | How many rows does the table have?
  What is the average revenue per region? | On average, how much revenue does each region make?
  Which region has the highest revenue? | Which is the top region by revenue?
  What is the total revenue in the North? | What is the total revenue for the North?
  When was Rome founded? | Do you know when Rome was founded?
  Why is the sky blue? | Explain why the sky is blue
  How does a heat pump work? | Explain how heat pumps work
  What is the capital of Peru? | Can you tell me what the capital of Peru is?
  How do I reset my password? | password reset steps
  Who approves travel expenses? | Who signs off on travel expenses?
  How do I sort a list in Python? | In Python, what's the way to order a list?
  How do you say "thank you" in Polish? | How do I say thank you in Polish?
  How do I install Docker? | What are the steps for the installation of Docker?
  Summarise these notes | Could you give me a summary of this text?
`),
)('"%s" is "%s"', (one, other) => {
  expect(isSameQuestion(one, other)).toBe(true);
  expect(isSameQuestion(other, one)).toBe(true);
});

test.each(
  pairs(`
  What is 15 % of 80? | What is 80 % of 15?
  What is 2 - 3? | What is 2 + 3?
  What is 5! | What is 5?
  What is 1.5 times 2? | What is 1,5 times 2?
  List the top three products | List the top five products
  Convert 5 mW to W | Convert 5 MW to W
  who founded paris? | who founded rome?
  What did Max buy? | What did the highest buy?
  Who was Charles I? | Who was Charles?
  Who owns Graph? | Who owns Plot?
  Which orders were paid? | Which orders weren't paid?
  Which orders were paid? | Which orders were unpaid?
  Which are paid and not sent? | Which are sent and not paid?
  What is the highest price? | What is the lowest price?
  What is the mean price? | What is the median price?
  Who has at least 3? | Who has at most 3?
  Who is president? | Who was president?
  Does Ann owe Bob? | Does Bob owe Ann?
  Is the pump broken? | Which pump is broken?
  What is the sum of the average? | What is the average of the sum?
  Translate the biggest into German | Translate the largest into German
  How many rows say "buy"? | How many rows say "purchase"?
  What is the price of dollars in euros? | What is the price of euros in dollars?
  What is the effect of sleep on stress? | What is the effect on sleep of stress?
  Which country has the most mountains? | Which country has the highest mountains?
  List the sales | What are the total sales?
  How do I sort a list in Python? | How do I sort in Python?
  What are the causes of inflation? | What does inflation cause?
  How much do we owe suppliers? | How much are we owed by suppliers?
  Which firms paid Ann? | Which firms were paid by Ann?
  Why did revenue fall? | Why did revenue rise?
  convert 5 mw to hp | Convert 5 MW to hp
  Who paid in cash for gold? | Who paid for cash in gold?
  What is the gold price in silver? | What is the silver price in gold?
  Who paid? | Who was paid?
  Who owns the mill? | Who owned the mill?
  Who is a doctor? | Who has a doctor?
  Who does Ann owe? | Who owes Ann?
  Who is Ann's father? | Who is Ann's mother?
  Who is the teacher of the father? | Who is the father of the teacher?
  Which trains go from Rome to Paris? | Which trains go to Rome from Paris?
  Convert 5 miles to km | Convert 5 km to miles
  How do I buy shares? | How do I sell shares?
  Which is the largest city? | Which are the largest cities?
  Which region has the most products? | Which product has the most regions?
  What is in a.csv? | What is in b.csv?
  What is the revenue per region? | What is the profit per region?
  Which orders are over 100? | Which orders are under 100?
  Why can I log in? | Why can't I log in?
  What is the sum of the average price? | What is the average of the total price?
  Summarise: the big dog | Summarise: the large dog
  Is a bike a motorcycle? | Is a bike a bicycle?
  Who owns a bicycle? | Who owns a motorcycle?
  What is a cat? | Name a cat
  What does smoking cause? | What causes smoking?
  What is chocolate milk? | What is milk chocolate?
  Which tickets are open? | Open tickets
  What is the build? | build
  Wer hat bezahlt? | Wer hat nicht bezahlt?
  北京有多少人？ | 上海有多少人？
`),
)('"%s" is not "%s"', (one, other) => expect(isSameQuestion(one, other)).toBe(false));

test('a deed and a question about the moment are never answered from memory', () => {
  const fleeting = [
    'Book travel to NYC',
    'Could you water the plants?',
    'Summarise this and send it to Bob',
    'Write a summary and quickly email it',
    'Write a report to out.txt',
    'What is the price today?',
  ];
  const lasting = [
    'Which book sold best?',
    'What stands out in this data? Write a report with charts.',
    'Wer hat bezahlt?',
    'Do we refund the deposit if we cancel?',
    'Write an email to my landlord',
    'How do I undo the latest commit and keep the changes?',
  ];
  expect([...fleeting, ...lasting].filter(isLasting)).toEqual(lasting);
});

test('no near miss is taken for the same, in either order', () => {
  const rows = readFileSync(new URL('../data/near-misses.txt', import.meta.url), 'utf8').split('\n');
  const near = rows
    .map((row) => row.split(' | '))
    .flatMap(([first, ...others]) => others.map((other) => [first!, other] as const));
  expect(near.length).toBeGreaterThan(150);
  expect(near.filter(([one, other]) => isSameQuestion(one, other) || isSameQuestion(other, one))).toEqual([]);
});

test('a similar question is found, and one about the asker is told from a polite one', () => {
  const earlier = ['Who tunes pianos?', 'Why did revenue fall in May?'];
  expect(listSimilar('What hurt our income in May?', earlier, createTableSimilarity())).toEqual([earlier[1]]);
  expect(listSimilar('Why did the boat sink?', earlier, createTableSimilarity())).toEqual([]);
  expect(['Who reports to me?', 'Tell me how do I bake', 'Show me my pay'].map(isAboutAsker)).toEqual([
    true,
    false,
    true,
  ]);
});
