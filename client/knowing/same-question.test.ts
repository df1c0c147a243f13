import { expect, test } from 'vitest';
import { isLasting, isSameQuestion, listQuestionTerms } from './same-question.ts';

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
  Summarise these notes | Could you give me a summary of this text?
`),
)('"%s" is "%s"', (one, other) => {
  expect(isSameQuestion(one, other)).toBe(true);
  expect(listQuestionTerms(one)).toEqual(listQuestionTerms(other));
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
  Wer hat bezahlt? | Wer hat nicht bezahlt?
  北京有多少人？ | 上海有多少人？
`),
)('"%s" is not "%s"', (one, other) => expect(isSameQuestion(one, other)).toBe(false));

test('a deed and a question about the moment are never answered from memory', () => {
  const fleeting = [
    'Book travel to NYC',
    'Could you water the plants?',
    'Summarise this and send it to Bob',
    'What is the price today?',
  ];
  const lasting = [
    'Which book sold best?',
    'What stands out in this data? Write a report with charts.',
    'Wer hat bezahlt?',
  ];
  expect([...fleeting, ...lasting].filter(isLasting)).toEqual(lasting);
});
