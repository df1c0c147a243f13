import { expect, test } from 'vitest';
import { selectEvidence } from './select-evidence.ts';

const pump = { file: 'pumps.md', text: 'The P-4 is made by Douro Works.', score: 0.6 };
const weak = { file: 'port.md', text: 'Cities and makers.', score: 0.3 };
const maker = { file: 'firms/douro-works.pdf', text: 'It is based in Porto.', score: 0.2 };

test('a weak passage is added when the best one names its title', () => {
  expect(selectEvidence([pump, weak, maker])).toEqual([pump, maker]);
});

test('a weak passage is added when the question names its heading', () => {
  const other = { file: 'a.md', heading: 'Q-7 (pump)', text: 'It weighs 9 kg.', score: 0.2 };
  expect(selectEvidence([pump, weak, other], 'Is the P-4 older than the Q-7?')).toEqual([pump, other]);
});

test('a title does not rescue an unrelated passage, or a search without a relevant one', () => {
  expect(selectEvidence([pump, { ...maker, score: 0.02 }])).toEqual([pump]);
  expect(selectEvidence([weak, maker], 'Douro Works')).toEqual([]);
});

test('a good passage of a second file is kept beside a much better one', () => {
  const best = { ...pump, score: 0.85 };
  const contract = { file: 'contract.pdf', text: 'Nordlab.', score: 0.55 };
  expect(selectEvidence([best, contract, { ...pump, score: 0.5 }, weak])).toEqual([best, contract]);
});
