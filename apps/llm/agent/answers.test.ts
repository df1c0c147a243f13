/** What small models return for data, as seen from models of 1 to 8 billion parameters. */
import { expect, test } from 'vitest';
import { readAnswer, reviewForm } from './answers.ts';

test.each([
  ['as asked', '{"verdict": "change", "why": "too long"}'],
  ['in a fence', '```json\n{"verdict": "change", "why": "too long"}\n```'],
  ['amid prose', 'Sure! {"verdict": "Change", "why": " too long "} Good luck.'],
  ['with single quotes and a last comma', "{'verdict': 'change', 'why': 'too long',}"],
  ['cut off', '{"verdict": "change", "why": "too long'],
  ['after braces of prose', 'A set {a, b}.\n```\n{"verdict": "change", "why": "too long"}\n```'],
])('a review is read %s', (_name, said) => {
  expect(readAnswer(reviewForm, said)).toEqual({ verdict: 'change', why: 'too long' });
});

test.each(['', 'I cannot help with that.', '{"answer": 42}', '{"verdict": "change"}', '{{{{', '[true]'])(
  '"%s" is no review',
  (said) => expect(readAnswer(reviewForm, said)).toBeUndefined(),
);
