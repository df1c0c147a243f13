/** A refusal names the field and its limit. */

import { expect, test } from 'vitest';
import { claimEdit } from '../../../crdt/graph/index.ts';
import { GossipService } from '../../../node/runtime/delivery/gossip-service.ts';
import { withTrueLimit } from '../../../node/runtime/messaging/field-limits.ts';
import { renderError } from '../../../node/runtime/presence/render-error.ts';
import { readAgentMessage } from '../../../protocol/decode.ts';
import { AmpError, adviceFor, type Checked, type Refusal } from '../../../protocol/errors.ts';
import { checkJson, findLargestField, findLargestPath } from '../../../protocol/json.ts';
import { mendTexts } from '../../../protocol/text/mend-texts.ts';
import { standInDid } from '../../../sim/discovery/stand-ins.ts';
import { idOf, openLoneCore } from '../../harness/lone-core.ts';
import { partial } from '../../harness/partial.ts';

const long = 'x'.repeat(70_000);
const numbersIn = ({ message }: Refusal) => message.match(/\d+/g)?.map(Number);

function refusalOf(checked: Checked<unknown>): Refusal {
  return checked.ok ? expect.unreachable() : checked.refusal;
}

test.for([
  { message: { id: 1, content: long, to: 'ann' }, field: 'content', path: 'content' },
  { message: { id: 1, claim: { text: 'a', value: long } }, field: 'claim', path: 'claim.value' },
  { message: { id: undefined, options: ['a', long] }, field: 'options', path: 'options' },
  { message: { id: 1, value: null }, field: 'value', path: 'value' },
  { message: {}, field: '', path: '' },
])('the size of a message is blamed on its largest field, $path', ({ message, field, path }) => {
  expect(findLargestField(message)).toBe(field);
  expect(findLargestPath(message)).toBe(path);
});

test.for([
  ['claim', 'text', 8_192],
  ['claim', 'subject', 256],
  ['claim', 'predicate', 128],
  ['claim', 'value', 65_536],
  ['filter', 'subject', 256],
  ['filter', 'predicate', 128],
  ['filter', 'text', 2_000],
  ['capability', 'text', 2_000],
] as const)('a huge %s.%s is refused with the limit %i', ([outer, inner, limit]) => {
  const message = { [outer]: { [inner]: long } };
  const refusal = withTrueLimit(refusalOf(checkJson(message)), JSON.stringify(message));

  expect(refusal).toMatchObject({ code: 'AMP-1002', path: `${outer}.${inner}` });
  expect(numbersIn(refusal)).toEqual([long.length, limit]);
});

test.for([
  ['text', 8_192],
  ['subject', 256],
  ['predicate', 128],
] as const)('a claim’s %s has up to %i characters', ([field, limit]) => {
  const write = (length: number) => claimEdit('c', { type: 'fact', text: 't', [field]: 'x'.repeat(length) });

  expect(write(limit).ok).toBe(true);
  expect(numbersIn(refusalOf(write(limit + 1)))).toEqual([limit + 1, limit]);
});

const rating = { task: idOf(1), members: [] };
const hugeVersion = { ...rating, members: [{ agent: standInDid(1), score: 1, version: long }] };

test.for([
  ['a long text', { subject: 'x'.repeat(257) }, 'subject', [257, 256]],
  ['a huge text', { subject: long }, 'subject', [70_000, 256]],
  ['a long list', { ratings: Array(51).fill(rating) }, 'ratings', [51, 50]],
  ['a huge text in a list', { ratings: [hugeVersion] }, 'ratings[0].members[0].version', [70_000, 64]],
  ['a huge text after another mistake', { kind: 'odd', subject: long }, 'subject', [70_000, 65_536]],
] as const)('%s is refused with its size and a limit', ([, fields, path, numbers]) => {
  const valid = { type: 'rate_work', request: 'r', kind: 'skill', name: 'draft', subject: '', ratings: [] };
  const refusal = refusalOf(readAgentMessage(JSON.stringify({ ...valid, ...fields })));

  expect(refusal.path).toBe(path);
  expect(numbersIn(refusal)).toEqual(numbers);
});

test('a key has up to 256 characters, and no half of one', () => {
  expect(checkJson({ ['k'.repeat(256)]: 1 }).ok).toBe(true);
  expect(refusalOf(checkJson({ ['k'.repeat(257)]: 1 })).code).toBe('AMP-1003');
  expect(refusalOf(checkJson({ 'k\ud83d': 1 })).code).toBe('AMP-1001');
});

test('either half of a character is mended in keys, texts and lists', () => {
  expect(mendTexts({ 'k\ud83d': [null, '😀'] })).toEqual({ 'k\ufffd': [null, '😀'] });
  expect(mendTexts({ list: ['\ude00'] })).toEqual({ list: ['\ufffd'] });
});

test.for([
  { code: 'AMP-1002', message: 'Too long.', count: 1 },
  { code: 'AMP-1705', message: 'Too long.', count: 1 },
  { code: 'AMP-1002', message: '`colour` is too long.', count: 1 },
  { code: 'AMP-1401', message: 'No member.', count: 0 },
] as const)('$code with $message names its field $count times', ({ count, ...refusal }) => {
  const { message } = JSON.parse(renderError({ ...refusal, path: 'colour' }, undefined));

  expect([...message.matchAll(/colour/g)]).toHaveLength(count);
});

test.for([
  ['AMP-1002', 'question', false],
  ['AMP-1002', 'options[1]', false],
  ['AMP-1002', 'context.question', true],
  ['AMP-1005', 'question', true],
] as const)('only a long vote gets its own advice: %s at %s', ([code, path, isUsual]) => {
  expect(new AmpError(code, 'Refused.', { path }).message.endsWith(adviceFor(code))).toBe(isUsual);
});

test('a message to the whole mesh has at most 126 KiB in UTF-8', () => {
  const gossip = new GossipService(partial({ core: openLoneCore().core }));
  const check = (text: string) => gossip.whyTooLarge(partial({ envelope: { id: 1, context: text }, text }));
  const longest = 'é'.repeat(63 * 1024);

  expect(check(longest)).toBeUndefined();
  expect(check(`${longest}x`)).toMatchObject({ code: 'AMP-1002', path: 'context' });
});
