/** What small models return for data, as seen from models of 1 to 8 billion parameters. */
import { describe, expect, test } from 'vitest';
import { judgementForm, readAnswer, reviewForm } from './answers.ts';

describe('a judgement is read', () => {
  const fits = { isFit: true, confidence: 0.8, offer: 'I write them' };
  test.each([
    ['as asked', '{"fits": true, "confidence": 0.8, "offer": "I write them"}', fits],
    ['in a fence', '```json\n{"fits": true, "confidence": 0.8, "offer": "I write them"}\n```', fits],
    ['amid prose', 'Sure! {"fits": true, "confidence": 0.8, "offer": "I write them"} Good luck.', fits],
    [
      'with single quotes and a last comma',
      "{'fits': true, 'confidence': 0.8, 'offer': 'I write them',}",
      fits,
    ],
    ['with words for values', '{"fits": "Yes", "confidence": "80%", "offer": "I write them"}', fits],
    ['from Python', "{'fits': True, 'confidence': 80, 'offer': 'I write them'}", fits],
    ['cut off', '{"fits": true, "confidence": 0.8, "offer": "I write them', fits],
    ['without the rest', '{"fits": "no"}', { isFit: false, confidence: 0.5, offer: '' }],
    [
      'after braces of prose',
      'A set {a, b}.\n```\n{"fits": false}\n```',
      { isFit: false, confidence: 0.5, offer: '' },
    ],
  ])('%s', (_name, said, expected) => {
    expect(readAnswer(judgementForm, said)).toEqual(expected);
  });

  test.each([
    '',
    'I am sorry, but as a language model I cannot help with that.',
    '{"answer": 42}',
    '{{{{',
    '[true]',
  ])('and "%s" is none', (said) => expect(readAnswer(judgementForm, said)).toBeUndefined());
});

test('an opinion without a number is left out, and an unknown verdict is none', () => {
  const said =
    '{"reviews": [{"verdict": "accept"}, {"of": "1", "verdict": "Change", "why": " too long "}, {"of": 2, "verdict": "?"}]}';
  expect(readAnswer(reviewForm, said)).toEqual([
    { of: 1, verdict: 'change', why: 'too long' },
    { of: 2, verdict: 'none', why: '' },
  ]);
});
