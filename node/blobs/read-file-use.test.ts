import { expect, test } from 'vitest';
import { readFileUses } from './read-file-use.ts';

const sha256 = 'ab'.repeat(32);
const attachments = [{ sha256, name: 'pay.txt' }];
const task = (queue: string, verb = 'add') => ({
  type: 'queue',
  do: verb,
  queue,
  with: { tasks: [{ files: attachments }] },
});
const ofRun = (part: object) => ({ ...task('@flows'), with: { tasks: [part] } });
const partOfRun = { isTemporary: true, isOfRun: true };
const question = { type: 'broadcast', job: true, attachments };
const temporary = (more: object = {}) => ({ isTemporary: true, isSent: true, ...more });

test.for([
  ['a question guards it', question, temporary({ isGuarded: true })],
  [
    'a question to a bidder gives it nothing',
    { ...question, to: 'did:bidder' },
    temporary({ isGuarded: true }),
  ],
  ['a question in the commons guards it', { ...question, space: 'commons' }, temporary({ isGuarded: true })],
  ["a job's goal gives it to the space", { ...question, space: 's1' }, temporary({ readers: ['s1'] })],
  [
    'a post gives it to the space',
    { type: 'proposal', to: { space: 's1' }, attachments },
    temporary({ readers: ['s1'] }),
  ],
  [
    'an award gives it to the worker',
    { type: 'award', to: 'did:worker', attachments },
    temporary({ readers: ['did:worker'] }),
  ],
  [
    'a message for everybody gives it to all',
    { type: 'broadcast', attachments },
    temporary({ isGuarded: false }),
  ],
  ['a mention is no attachment', { type: 'answer', content: attachments }, temporary()],
  ['a stored job guards it', task('@jobs'), temporary({ isGuarded: true })],
  ['a workflow run guards it', task('@flows'), { isTemporary: true, isGuarded: true }],
  ["a batch's inputs go with its rows", ofRun({ stage: 'batch', files: attachments }), partOfRun],
  ['so does a long value of a run', ofRun({ long: attachments[0] }), partOfRun],
  ["a stored job's answer does not", task('@jobs', 'finish'), temporary()],
  ['a deployment guards it', task('@deployments'), temporary({ isGuarded: true })],
  ['an ordinary task gives it to all workers', task('thumbnails'), temporary({ isGuarded: false })],
  ['a state has its own cleanup', task('@state.cart'), undefined],
  ['a claim keeps it', { type: 'claim', text: `The report is ${sha256}.` }, { isNamed: true }],
  ['a message without files changes nothing', { type: 'answer', content: sha256 }, undefined],
] as const)('%s', ([, message, use]) => {
  expect(readFileUses(message, JSON.stringify(message))).toEqual(use ? [[sha256, use]] : []);
});
