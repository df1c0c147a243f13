/** What a thinking handler reports to its requester, and what it makes of the answers. */
import { expect, test, vi } from 'vitest';
import type { Agent } from '../../../../client/connection/index.ts';
import { type Delivery, sendReport } from '../../../../client/thinking/send-report.ts';
import { type Thought, think } from '../../../../client/thinking/think.ts';
import { noteClosed, whileWanted } from '../../../../client/thinking/while-wanted.ts';
import { AmpError } from '../../../../protocol/errors.ts';
import { type ThinkingReport, thinkingMark } from '../../../../protocol/models/thinking.ts';
import { observe, pass, useFakeTime } from '../../../harness/fake-time.ts';
import { partial } from '../../../harness/partial.ts';
import { didOf } from '../../scope/rules/linked-agents.ts';

useFakeTime();

const account = { requester: didOf('boss'), id: 'account' };
const limited = { ...account, isLimited: true };
const { signal } = new AbortController();

/** A worker whose reports get these answers in turn. The last answer repeats. */
function openWorker(...answers: Delivery[]) {
  const reports: ThinkingReport[] = [];
  const mailedSteps: string[] = [];

  async function call({ value }: { value: ThinkingReport }) {
    const answer = answers[reports.length] ?? answers.at(-1);
    reports.push(value);
    if (answer === 'unreachable') throw new Error('it is offline');
    if (answer === 'refused') throw new AmpError('AMP-1212', 'It is denied.', { kind: 'denied' });
    return answer;
  }

  const send = async ({ ext }: { ext: Record<string, ThinkingReport> }) =>
    mailedSteps.push(ext[thinkingMark]!.step);
  const agent = partial<Agent>({ did: didOf('worker'), name: 'worker', calls: { call }, send });
  return { agent, reports, mailedSteps };
}

test.each<[Delivery[], boolean, boolean]>([
  [['closed'], false, true],
  [['closed'], true, false],
  [['late'], true, true],
  [['used-up'], false, false],
  [['unreachable'], false, true],
  [['unreachable', 'open'], true, true],
  [['unreachable', 'used-up'], true, false],
  [['wait', 'wait', 'open'], false, true],
  [['wait', 'closed'], true, false],
])(
  'after the answers %j, with isLimited %s, an LLM call is admitted: %s',
  async (answers, isLimited, isAdmitted) => {
    const { agent } = openWorker(...answers);
    const init = { account: { ...account, isLimited }, signal };
    const outcome = observe(think(agent, init, ({ admit }) => admit().then(() => 'admitted')));
    await pass(4_000);

    const refusal = { error: { code: 'AMP-2102', facts: { isFinal: true, isOfCoalition: true } } };
    expect(outcome).toMatchObject(isAdmitted ? { value: 'admitted' } : refusal);
  },
);

test.each<[Delivery[], boolean]>([
  [['open'], true],
  [['refused'], true],
  [['closed'], false],
  [['late'], false],
  [['unreachable', 'unreachable', 'open'], true],
  [['unreachable', 'closed'], false],
])('after the answers %j, the LLM call of a reply is admitted: %s', async (answers, isAdmitted) => {
  const { agent, reports } = openWorker(...answers);
  const init = { account: { ...account, isOfReply: true }, signal };
  const outcome = observe(think(agent, init, ({ admit }) => admit().then(() => 'admitted')));
  await pass(4_000);

  const refusal = { error: { code: 'AMP-2102', facts: { isOfCoalition: true } } };
  expect(outcome).toMatchObject(isAdmitted ? { value: 'admitted' } : refusal);
  expect(reports.filter(({ step }) => step === 'ask')).toHaveLength(answers.length);
});

test('a call waits five minutes for a budget that cannot be asked', async () => {
  const { agent } = openWorker('unreachable');
  const outcome = observe(think(agent, { account: limited, signal }, ({ admit }) => admit()));

  await pass(299_999);
  expect(outcome).toEqual({});
  await pass(1);
  expect(outcome).toMatchObject({ error: { code: 'AMP-2102' } });
});

test.each<[Delivery, number]>([
  ['refused', 1],
  ['open', 0],
])('the answer %s admits a call despite a budget, with %i warnings', async (answer, count) => {
  const onProblem = vi.fn();
  await think(openWorker(answer).agent, { account: limited, signal, onProblem }, ({ admit }) => admit());
  expect(onProblem).toHaveBeenCalledTimes(count);
});

test('the last report has the sum of all calls, which stays unknown after a call without a token count', async () => {
  const { agent, reports } = openWorker('open');
  await think(agent, { account, signal }, async ({ spend }) => {
    spend({ calls: 1 });
    spend({ calls: 1, tokens: 10, cost: 2 });
  });
  expect(reports).toMatchObject([{ step: 'end', spent: { calls: 2, tokens: 10, cost: 2 }, isUnknown: true }]);
});

test.each<[string, (thought: Thought, cancel: () => void) => void, object]>([
  ['billed', ({ spend }) => spend({ calls: 1, tokens: 1 }), { isCalling: false, isUnknown: false }],
  ['withdrawn', ({ withdraw }) => withdraw(), { isCalling: false, isUnknown: false }],
  ['cancelled', (_, cancel) => cancel(), { isCalling: true, isUnknown: true }],
])('the last report shows whether a %s call may have cost more', async (_state, finish, expected) => {
  const { agent, reports } = openWorker('open');
  const stop = new AbortController();
  await think(agent, { account: limited, signal: stop.signal }, async (thought) => {
    await thought.admit();
    finish(thought, () => stop.abort());
  });
  expect(reports.at(-1)).toMatchObject({ step: 'end', isLimited: true, ...expected });
});

test('only the steps that a bill needs go by mail if a call fails', async () => {
  const { agent, mailedSteps } = openWorker('unreachable');
  for (const step of ['ask', 'alive', 'failed', 'end', 'hired', 'watch', 'wasted'] as const) {
    await sendReport(agent, limited, { step });
  }
  expect(mailedSteps).toEqual(['alive', 'end', 'hired']);
});

test.each<[ThinkingReport['step'], boolean, Delivery]>([
  ['ask', false, 'unreachable'],
  ['ask', true, 'open'],
  ['watch', false, 'open'],
  ['wasted', false, 'open'],
])('after a lost report, the step %s with isLimited %s returns %s', async (step, isLimited, delivery) => {
  const { agent } = openWorker('unreachable', 'open');
  await sendReport(agent, account, { step: 'ask' });
  expect(await sendReport(agent, { ...account, isLimited }, { step })).toBe(delivery);
});

test.each<[Delivery[], Delivery]>([
  [['closed', 'used-up'], 'used-up'],
  [['unreachable', 'open'], 'open'],
  [['closed', 'closed'], 'unreachable'],
  [['refused', 'closed'], 'unreachable'],
  [['refused', 'refused'], 'refused'],
])('if the replicas of a durable run answer %j, the result is %s', async (answers, delivery) => {
  const { agent } = openWorker(...answers);
  Object.assign(agent, { directory: { read: async () => [didOf('first'), didOf('second')] } });
  expect(await sendReport(agent, { ...limited, heir: 'boss' }, { step: 'ask' })).toBe(delivery);
});

/** Runs a handler that ends with the reason of its cancellation. */
function startReply(agent: Agent) {
  const untilAborted = (own: AbortSignal) =>
    new Promise<unknown>((resolve) => own.addEventListener('abort', () => resolve(own.reason)));
  return observe(whileWanted(agent, { account, signal, deadlineAt: Date.now() + 60_000 }, untilAborted));
}

test.each<[Delivery, number, object]>([
  ['closed', 500, {}],
  ['unreachable', 30_500, { isLost: true }],
  ['refused', 60_000, {}],
])(
  'if its requester is %s, a reply is cancelled after %i ms with the facts %j',
  async (answer, ms, facts) => {
    const reply = startReply(openWorker(answer).agent);
    await pass(ms - 1);
    expect(reply).toEqual({});

    await pass(1);
    expect(reply.value).toMatchObject({ code: 'AMP-1505' });
    expect((reply.value as AmpError).facts).toEqual(facts);
  },
);

test.each<[Delivery, string, boolean]>([
  ['closed', account.id, true],
  ['late', account.id, true],
  ['used-up', account.id, false],
  ['closed', 'another', false],
])('the answer %s of the account "%s" cancels a reply: %s', async (answer, id, isCancelled) => {
  const { agent } = openWorker('open');
  const reply = startReply(agent);
  noteClosed(agent, id, answer);
  await pass();
  expect('value' in reply).toBe(isCancelled);

  await pass(60_000);
});
