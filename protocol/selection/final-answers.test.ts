import { expect, test } from 'vitest';
import { groupAnswers, readFinalAnswer } from './final-answers.ts';

const group = (question: string, ...answers: string[]) =>
  groupAnswers({ text: question }, answers, (text) => text).map(({ replies }) => replies);

test('an answer that repeats the question joins the bare answer', () => {
  const answers = ['Kyoto', 'The capital of Japan is Tokyo.', '**Tokyo**', 'Tokyo is the capital.'];
  expect(group('What is the capital of Japan?', ...answers)).toEqual([answers.slice(1), ['Kyoto']]);
});

test.each([
  ['What is the capital of Japan?', 'Tokyo', 'The capital is not Tokyo.'],
  ['Who is older, Ann or Bo?', 'Ann', 'Bo is older, Ann'],
  ['Who won, Ann or Bo?', 'Ann beat Bo in 1970', 'Bo beat Ann in 1970'],
  ['What is 3 - 8?', '5', '-5'],
  ['What is half of one?', '.5', '5'],
  ['How much is it?', '1.5', '15'],
  ['How long is the notice?', 'It is 45 days.', 'It is 45 months.'],
  ['What is the balance?', 'The balance is -340.', '340'],
  ['Which operator?', 'a != b', 'a = b'],
])('different answers to "%s" stay apart: %s, %s', (question, ...answers) => {
  expect(group(question, ...answers)).toHaveLength(2);
});

test('a bare number agrees with a sentence that ends a long reasoning', () => {
  const reasoning =
    'Six sevens are three times fourteen, and 3 times 14 is what we are looking for here. So we get 42.';
  expect(group('What is 6 times 7?', '42', reasoning, '41')).toEqual([['42', reasoning], ['41']]);
});

const exam = 'Which is a mammal?\n(A) the shark\n(B) the whale\n(C) the trout';

test.each([
  ['The shark (A) is a fish, and so is the trout. The answer is (B).', '(B)'],
  ['We can rule out (A).\n\nThe answer is **B**.', '(B)'],
  ['It is (A).\n\nNo, wait. The answer is (B).\n\nI hope this helps!', '(B)'],
  ['B) the whale', '(B)'],
  ['The whale.', '(B)'],
  ['The answer is (B).\n\nQuestion: Which is a bird?\nA. The hen\nB. The cow\nThe answer is (A).\n\n', '(B)'],
  ['The answer is (A) or (B).', undefined],
  ['The answer is (F).', undefined],
  ['A mammal gives milk, and', undefined],
])('the option in the reply "%s" is %s', (reply, option) => {
  expect(readFinalAnswer({ text: exam }, reply)?.value).toBe(option);
  expect(readFinalAnswer({ text: exam.replaceAll('\n', ' ') }, reply)?.value).toBe(option);
});

test.each(['Write to Ann.', 'Tell Ann: (A) yes (B) no'])(
  'tool calls agree only if their sentences match: %s',
  (text) => {
    const pay = 'We will pay, so it is (A).';
    const refuse = 'We will not pay, so it is (A).';
    const calls = [
      { to: 'ann', body: refuse },
      { to: 'ann', body: pay },
      { body: pay, to: 'ann' },
    ].map((input) => ({ name: 'send', arguments: input }));
    for (const replies of [calls, calls.map((call) => [call, call])]) {
      expect(groupAnswers({ text }, [0, 1, 2], (at) => JSON.stringify(replies[at]))).toMatchObject([
        { replies: [1, 2], isExact: false },
        { replies: [0], isExact: false },
      ]);
    }
  },
);
