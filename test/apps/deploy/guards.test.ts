/** What a host refuses to start, and which queues a removal leaves without a worker. */
import { expect, test } from 'vitest';
import { findRefusal } from '../../../apps/deploy/host/check-guards.ts';
import { listAbandoned } from '../../../cli/deploy/stranded-tasks.ts';
import type { QueueStats } from '../../../protocol/queue/task-record.ts';

const guards = {
  takenNames: ['agent clerk', 'skill review', 'skill sell~staging'].map((name) => ({ name, by: 'shop' })),
  storedStates: [{ name: 'cart', version: 2 }],
  checksModels: true,
};
const stateOf = (name: string, version: number) => ({ name: 'put', state: { name, version } });

test.for([
  ['editor', { name: 'print' }, '', undefined],
  ['clerk', { name: 'print' }, '', '--share-names'],
  ['editor', { name: 'review' }, '', '--share-names'],
  ['review', { name: 'clerk' }, '', undefined],
  ['clerk', { name: 'review' }, 'staging', undefined],
  ['editor', { name: 'sell' }, 'staging', '--share-names'],
  ['editor', stateOf('cart', 1), '', '--force'],
  ['editor', stateOf('cart', 2), '', undefined],
  ['editor', stateOf('cart', 3), '', undefined],
  ['editor', stateOf('diary', 1), '', undefined],
] as const)('the agent %s with %j in the environment "%s" needs %s', ([name, skill, environment, flag]) => {
  const refusal = findRefusal(guards, { names: [name], skills: [skill] }, environment);
  expect(refusal && /--[\w-]+(?=\.$)/.exec(refusal)![0]).toBe(flag);
});

test.for([
  ['mails', ['mailer', 'mailer-1'], 0, true],
  ['mails--staging', ['mailer-0~staging'], 0, true],
  ['mails', ['mailer', 'postman'], 3, false],
  ['mails', [], 3, false],
  ['@state.mail', ['mailer'], 0, false],
  ['@state.mail', ['mailer'], 1, true],
] as const)('%s with the workers %j and %i tasks is abandoned: %s', ([queue, workers, waiting, isNamed]) => {
  const stats = { queue, waiting, schedules: [], machines: [{ workers }] } as unknown as QueueStats;
  expect(listAbandoned([stats], ['mailer', 'mailer~staging']).length > 0).toBe(isNamed);
});
