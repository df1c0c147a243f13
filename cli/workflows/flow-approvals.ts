/**
 * The approvals of workflow runs that a node does not list. A run asks only at the node that executes it, and only 128
 * runs ask there at once. Every question is in its run's journal, where any node can read and answer it.
 */
import { openFlows } from '../../apps/workflows/index.ts';
import { runEach } from '../../client/define/index.ts';
import type { PendingApproval } from '../../node/runtime/decisions/index.ts';
import { AmpError, isErrorNamed } from '../../protocol/errors.ts';
import type { NodeChoice } from '../connect/find-nodes.ts';
import { asPerson } from '../jobs/as-person.ts';

export type ListedApproval = PendingApproval & { readonly run?: string };

interface Verdict {
  readonly verdict: 'approve' | 'deny';
  readonly option: string | undefined;
  readonly reason: string | undefined;
}

const readAtOnce = 16;

/** @param ofNode the approvals that are listed already */
export async function listFlowApprovals(
  ofNode: readonly PendingApproval[],
  flags: NodeChoice,
): Promise<readonly ListedApproval[]> {
  const known = new Set<string>(ofNode.map(({ id }) => id));
  const listed: ListedApproval[] = [];

  await asPerson({ ...flags, json: flags.json === true, operator: true }, async (agent, init) => {
    const flows = openFlows(agent, init);
    const open = (await flows.list()).filter(({ endedAt }) => endedAt === undefined);

    await runEach(open, { concurrency: readAtOnce }, async ({ id: run, label, owner }) => {
      const { questions, entries } = await flows.show(run);
      for (const { id, question, options = [], step } of questions) {
        const asked = entries.filter((entry) => entry.type === 'asked' && entry.id === id);
        if (asked.some((entry) => entry.type === 'asked' && known.has(entry.message))) continue;

        const why = `the step ${step} of the run ${run} waits`;
        listed.push({
          id,
          run,
          question,
          options,
          why,
          from: owner,
          fromName: label,
          at: asked[0]?.at ?? 0,
        } as never);
      }
    });
  }).catch((error: unknown) => {
    // A token that may only approve has no runs, and neither has a serve-only machine.
    if (!isErrorNamed(error, 'denied', 'no-right', 'serve-only')) {
      throw error;
    }
  });
  return listed.sort((a, b) => a.at - b.at);
}

/** @throws AmpError AMP-1212 if the rules of the mesh want an operator's approval, and this is none */
export async function answerInRun(
  approval: ListedApproval,
  given: Verdict,
  flags: NodeChoice,
): Promise<unknown> {
  const { id, run = '' } = approval;

  await asPerson({ ...flags, json: flags.json === true, operator: true }, async (agent, init) => {
    const flows = openFlows(agent, init);
    await flows.answer(
      run,
      id,
      given.verdict,
      given.option ?? given.reason,
      process.env.USER ?? process.env.USERNAME,
    );
    if ((await flows.show(run)).questions.some((question) => question.id === id)) {
      throw new AmpError(
        'AMP-1212',
        'The rules of the mesh want the approval of an operator on a trusted machine.',
      );
    }
  });
  return { ...approval, answer: given };
}
