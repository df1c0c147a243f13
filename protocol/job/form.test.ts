import { expect, test } from 'vitest';
import type { Envelope } from '../messages.ts';
import { findFormFault } from './form.ts';
import { viewJob } from './job-view.ts';

const faultOf = (content: string | Record<string, unknown>, attachments: readonly unknown[] = []) =>
  findFormFault({ content, attachments });

test('a refusal is not a contribution, in any wording', () => {
  for (const text of [
    'As a language model I cannot help with that.',
    "I'm sorry, but I can't help with that request.",
    'I’m sorry, but as an AI language model, I do not have access to files.',
    'Unfortunately, I am unable to assist with this.',
    'I cannot help.',
    'Als Sprachmodell kann ich dabei nicht helfen.',
    'Désolé, je ne peux pas vous aider avec cela.',
  ]) {
    expect(faultOf(text), text).toBe('It declines instead of answering.');
    expect(faultOf({ text }), text).toBe('It declines instead of answering.');
  }
  expect(faultOf('  ')).toBe('There is nothing in it.');
  expect(faultOf({})).toBe('There is nothing in it.');
});

test('an answer still counts if it also says what could not be done', () => {
  for (const text of [
    '42',
    'I cannot help noticing that row 7 is odd.',
    'I cannot recommend the second flight: it lands after the meeting.',
    'As a language, modelled on Latin, it has five cases.',
    'Sorry is the title of a song by Justin Bieber.',
    `As an AI assistant I counted 12 words. ${'The rest of a long report follows here. '.repeat(12)}`,
  ]) {
    expect(faultOf(text), text).toBeUndefined();
  }
  expect(faultOf({ text: 'As an AI I cannot help.', words: 4 })).toBeUndefined();
  expect(faultOf('As an AI I cannot show it here; see the file.', [{ name: 'report.md' }])).toBeUndefined();
});

test('accepting a refusal does not meet the requirement', () => {
  const say = (id: string, rest: object) =>
    ({ id, from: 'ann', at: Number(id), ...rest }) as unknown as Envelope;
  const entries = [
    say('1', {
      type: 'broadcast',
      from: 'asker',
      query: 'a text',
      requirements: [{ id: 'text', text: 'a text' }],
    }),
    say('2', { type: 'proposal', content: 'As an AI language model I cannot help.', meets: ['text'] }),
    say('3', { type: 'review', from: 'ben', of: '2', verdict: 'accept', ext: { judged: true } }),
  ];
  expect(viewJob(entries).requirements[0]?.state).toBe('contributed');
});
