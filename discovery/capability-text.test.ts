import { expect, test } from 'vitest';
import { describeSkill } from '../client/define/skills/describe-skills.ts';
import { type CapabilityRecord, capabilityText } from './capability-record.ts';

const description = 'Gives the forecast for a town';
const describeWeather = (options: object) =>
  describeSkill({ skill: { name: 'weather', description, ...options } }, '') as unknown as CapabilityRecord;

test.each([
  {},
  { readOnly: true },
  { idempotent: true },
  { stream: true },
  { audience: ['ops'] },
  { llm: 'named' },
])(
  'the options %o leave a skill’s vector as that of a plain skill in release 0.13.0, whose clients search for its tags',
  (options) => {
    expect(capabilityText(describeWeather(options))).toBe(`${description} skill:weather amp/calls`);
  },
);

test('the tags that a person has written count', () => {
  expect(capabilityText({ text: description, tags: ['rain', 'amp/idempotent'] })).toBe(`${description} rain`);
});
