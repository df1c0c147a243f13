/** A step behind an approval runs only after a yes. Runs in virtual time. */
import { expect, test } from 'vitest';
import { listUnapprovedEffects } from '../../../apps/workflows/definition/approval-gates.ts';
import { checkFlow, listApprovalWarnings, type WrittenStep } from '../../../apps/workflows/index.ts';
import { type FlowWorld, inFlowWorld, pass } from '../../harness/flow-mesh.ts';

const who = 'Office clerk';
const ask = (text: string, more: Partial<WrittenStep<'ask'>> = {}) => ({ ask: text, who, ...more });

test.each(['denial', 'timeout'])('after a %s of an optional approval, nothing behind it runs', (how) =>
  inFlowWorld(async ({ hire, flows, nextQuestion }) => {
    const clerk = await hire(who);
    const id = await flows.start({
      steps: {
        approve: { person: 'Pay?', optional: true, timeout: '1m' },
        pay: ask('pay', { after: 'approve', does: 'pay' }),
        report: ask('report'),
        book: ask('book', { after: ['pay', 'report'], does: 'book' }),
        regret: ask('regret', { if: 'approve is not approved', does: 'mail' }),
        note: ask('note', { if: 'approve is ""', does: 'note' }),
      },
    });
    if (how === 'denial') await flows.answer(id, (await nextQuestion(id)).id, 'deny');
    const { steps } = await flows.result(id);
    expect(clerk.asked.map(({ task }) => task).sort()).toEqual(['note', 'regret', 'report']);
    expect(steps.find(({ name }) => name === 'pay')).toMatchObject({
      state: 'skipped',
      reason: expect.stringContaining('approve'),
    });
  }),
);

const tickets = {
  steps: {
    triage: ask('technical', { options: ['billing', 'technical'] }),
    find: ask('find'),
    help: ask('help', { if: 'triage is technical' }),
    approve: { person: 'Refund?', if: 'triage is billing' },
    refund: ask('refund', { after: ['approve', 'find'], does: 'pay' }),
    close: ask('close', { after: ['refund', 'help'], does: 'close' }),
  },
};

test('a skipped approval skips its step, while branches still merge', () =>
  inFlowWorld(async ({ hire, run }) => {
    const clerk = await hire(who, ({ task }) => task);
    await run(tickets);
    expect(clerk.asked.map(({ task }) => task).sort()).toEqual(['close', 'find', 'help', 'technical']);
  }));

test('the check names each path around an approval', () => {
  expect(listApprovalWarnings(checkFlow(tickets))).toEqual([
    expect.stringMatching(/find, refund .* when nobody was asked/),
    expect.stringMatching(/^close bypasses approve.*follows help/),
  ]);
  const steps = {
    approve: { person: 'Pay?' },
    find: ask('find'),
    pay: ask('pay', { after: ['approve', 'find'] }),
  };
  expect(listApprovalWarnings(checkFlow({ steps }))).toEqual([]);
});

test("the check names steps that ignore a person's answer", () => {
  const warningsOf = (approve: WrittenStep, pay: Partial<WrittenStep<'ask'>>) =>
    listApprovalWarnings(checkFlow({ steps: { approve, pay: ask('pay', pay) } }));
  const choice = { person: 'Pay?', options: ['yes', 'later', 'no'] };
  expect(warningsOf(choice, { after: 'approve' })).toEqual([expect.stringContaining('"if: approve is yes"')]);
  expect(warningsOf(choice, { if: 'approve is yes' })).toEqual([]);
});

test('the option "no" stops the steps that do not read the choice', () =>
  inFlowWorld(async ({ hire, flows, nextQuestion }) => {
    const clerk = await hire(who);
    const id = await flows.start({
      steps: {
        approve: { person: 'Pay?', options: ['yes', 'no'] },
        pay: ask('pay', { after: 'approve', does: 'pay' }),
        regret: ask('regret', { if: 'approve is no', does: 'mail' }),
      },
    });
    await flows.answer(id, (await nextQuestion(id)).id, 'approve', 'no');
    await flows.result(id);
    expect(clerk.asked.map(({ task }) => task)).toEqual(['regret']);
  }));

/** Builds a random workflow, answers its questions at random, and kills the node meanwhile. */
async function playRandomWorkflow({ world, hire, flows, kill, boot }: FlowWorld) {
  const random = world.random.split('workflow');
  const oneIn = (count: number) => random.below(count) === 0;
  const steps: Record<string, WrittenStep & { after: string[] }> = {};
  for (let at = 0; at < 9; at++) {
    const common = {
      after: Object.keys(steps).filter(() => oneIn(3)),
      optional: !oneIn(5),
      ...(oneIn(3) && { if: oneIn(2) ? 'flag is on' : 'flag is off' }),
    };
    const isApproval = at === 0 || oneIn(4);
    steps[`s${at}`] = isApproval
      ? { person: 'May I?', timeout: '20s', ...common }
      : { ask: `s${at}`, who, ...(oneIn(2) && { does: 'pay' }), ...common };
  }
  const flow = { set: { flag: 'on' }, steps };
  for (const { step } of listUnapprovedEffects(checkFlow(flow, { isStored: true }), steps)) {
    steps[step]!.after = [];
  }
  const approved = new Set<string>();
  const reported = listApprovalWarnings(checkFlow(flow));
  /** The oracle: every approval that a path leads back to, unless the check has reported that path as a bypass. */
  const approvalsBefore = (name: string): string[] =>
    steps[name]!.after.flatMap((earlier) => [
      ...approvalsBefore(earlier).filter(
        (approval) => !reported.some((line) => line.startsWith(`${name} bypasses ${approval}:`)),
      ),
      ...('person' in steps[earlier]! ? [earlier] : []),
    ]);
  const violations: string[] = [];
  let gatedRuns = 0;
  await hire(who, async ({ task }) => {
    violations.push(
      ...approvalsBefore(task)
        .filter((approval) => !approved.has(approval))
        .map((approval) => `${task} without ${approval}`),
    );
    gatedRuns += Number(approvalsBefore(task).length > 0);
    await pass(random.below(1_000));
    if (oneIn(6)) throw new Error('planted');
    return 'done';
  });
  const id = await flows.start(flow);
  const handled = new Set<string>();
  for (let kills = 0; ; await pass(1_000)) {
    const shown = await flows.show(id);
    const blocked = shown.steps.filter(({ reason }) => reason?.includes('was not approved')).length;
    if (shown.end !== undefined) return { violations, gatedRuns, kills, blocked };
    for (const { id: question, step } of shown.questions.filter(
      (flowQuestion) => !handled.has(flowQuestion.id),
    )) {
      handled.add(question);
      const verdict = (['approve', 'approve', 'deny', undefined] as const)[random.below(4)];
      if (verdict === 'approve') approved.add(step);
      if (verdict !== undefined) {
        await flows.answer(id, question, verdict).catch((error) => expect(error.code).toBe('AMP-2004'));
      }
    }
    if (kills < 2 && oneIn(4)) {
      kills += 1;
      kill(0);
      await boot(0);
    }
  }
}

test('in random workflows with crashes, no step behind an approval runs without a yes', {
  timeout: 300_000,
}, async () => {
  const runs = [];
  for (let seed = 1; seed <= 25; seed++) {
    runs.push({ seed, ...(await inFlowWorld(playRandomWorkflow, { seed })) });
  }
  expect(runs.filter(({ violations }) => violations.length > 0)).toEqual([]);
  for (const count of ['gatedRuns', 'kills', 'blocked'] as const) {
    expect(runs.some((run) => run[count] > 0)).toBe(true);
  }
});
