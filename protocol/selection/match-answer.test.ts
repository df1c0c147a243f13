import { expect, test } from 'vitest';
import { hasAnswer } from './match-answer.ts';

test.each([
  ['12', '-12', false],
  ['6', '6.25', false],
  ['900', '1,900', false],
  ['-1', '-1/3', false],
  ['15600', '15,600', true],
  ['15,600', '15600', true],
  ['0.5', '1/2', true],
  ['31', '{"reasoning": "Thirty days, and one more.", "answer": "31"}', true],
  ['3', 'The answer is -3.', false],
  ['5', 'The answer is 0.5.', false],
  ['12', 'The answer is 12.75.', false],
  ['1250', 'The answer is 1,250.', true],
  ['2.5', 'The answer is 2.50.', true],
  ['верно', 'Ответ: неверно', false],
  ['36', '-36', false],
  ['57500', '57,500', true],
  ['1234.5', 'Es sind 1.234,50 €.', true],
  ['1/3', '0.333', true],
  ['1/3', '0.3', false],
  ['42', '6 times 7 is 42', true],
  ['42', 'Room A42', false],
  ['19', 'It was COVID-19.', true],
  ['007', '7', false],
  ['9007199254740993', '9007199254740992', false],
  ['45 days', 'It is 1,045 days.', false],
  ['$2,400', 'It costs $2400.00.', true],
  ['$2,400', 'It costs €2400.', false],
  ['1500', 'So\n$$\n\\boxed{1{,}500}\n$$', true],
  ['2031-03-04', '{\n "due": "2031-03-04"\n}', true],
  ['{"total": 12.5}', '```json\n{"id": 3, "total": "12.50"}\n```', true],
  ['{"total": 12.5}', '{"total": 125}', false],
  ['12', '{"reasoning": "I first thought of 12 here.",\n "answer": "13"}', false],
  ['13', '{"reasoning": "broken\nline", "answer": 13}', true],
  ['1', '<answer>[1, 2]</answer>', false],
  ["['a', 'b']", '<answer>["a","b"]</answer>', true],
  ["'a b '", '{"answer": "a b "}', true],
  ["'a b'", '{"answer": "\'A B\'"}', false],
  ['{}', '{"total": 1}', false],
  [
    'Tokyo',
    'It is Tokyo. The city has been the seat of the emperor and of the government since the end of the shogunate.',
    true,
  ],
  [
    'Kyoto',
    'Kyoto was the capital for centuries, until the emperor moved at the end of the shogunate. It is Tokyo.',
    false,
  ],
  [
    '18',
    'She sells 18 eggs at the market on every day of the week. So she makes 36 dollars each day.',
    false,
  ],
  ['東京', '答えは東京です', true],
  ['5', '<think>Maybe \\boxed{4}</think>\n5', true],
])('the answer %j is in the reply %j: %s', (answer, reply, isRight) => {
  expect(hasAnswer({ text: 'How much?' }, reply, answer)).toBe(isRight);
});

test('deeply nested JSON is a wrong answer, and no error', () => {
  expect(hasAnswer({ text: '' }, `${'['.repeat(50_000)}1${']'.repeat(50_000)}`, '[2]')).toBe(false);
});
