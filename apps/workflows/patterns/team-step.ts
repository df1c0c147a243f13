/** The `team` step: runs a detached job, like `ask --detach`. */

import { makeId } from '../../../client/internal.ts';
import type { Did } from '../../../protocol/brand.ts';
import type { Spending } from '../../../protocol/budget/spending.ts';
import { isErrorNamed } from '../../../protocol/errors.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import { composeAnswer } from '../../jobs/answer/index.ts';
import { type DetachedProgress, openJobs } from '../../jobs/detached/index.ts';
import { type FlowStep, flowLimits } from '../definition/flow-fields.ts';
import { findRuling } from '../definition/flow-rules.ts';
import { listPlaceholders, outputText } from '../definition/placeholders.ts';
import { passRules } from '../running/await-approval.ts';
import { describeAgents } from '../running/describe-agents.ts';
import { bookTask } from '../running/flow-budget.ts';
import type { FlowEntry } from '../running/flow-journal.ts';
import { phraseTask } from '../running/give-task.ts';
import { type StepRun, stepFailure } from '../running/run-context.ts';
import { type AwardAccount, withAwardAccount } from '../running/task-ledger.ts';

/** The same short offer window as in `ask`, because later steps are waiting. */
const offerWindowMs = 700;

export async function runTeamStep(run: StepRun, step: FlowStep<'team'>) {
  const { journal, agent } = run;
  const key = `${run.key}/job`;
  const { text, given } = phraseTask(run, step.team);
  const name = 'an open team';
  const isResumed = journal.find('given', key) !== undefined;
  if (!isResumed) {
    await passRules(run, 'job', text, { did: '', name, can: [] });
    await bookTask(run, key, { to: agent.did, name, task: makeId(), text, given: Object.keys(given) });
  }
  const query = [
    text,
    ...Object.entries(given)
      .filter(([what]) => !listPlaceholders(step.team).includes(what))
      .map(([what, value]) => `${what}: ${outputText(value)}`),
  ].join('\n\n');
  const task = journal.find('given', key)!;
  const end =
    journal.find('answered', key) ??
    journal.find('failed', key) ??
    (await withAwardAccount(run, task, isResumed, (account) => awaitJob(run, task, query, account)));
  if (end.type === 'failed') throw stepFailure(`The open team ${end.reason}`);
  return { output: end.output };
}

async function awaitJob(
  run: StepRun,
  { key, task: id, grant, text }: FlowEntry<'given'>,
  query: string,
  account: AwardAccount,
) {
  const { journal } = run;
  const jobs = openJobs(run.agent);
  const only = await listUnguarded(run, text);
  await journal.kept();
  await jobs.start({
    id,
    query,
    files: run.files,
    offerWindowMs,
    deadlineMs: run.terms.timeout,
    ...(account.address && { budget: grant, account: account.address }),
    ...(only && { only }),
  });
  try {
    const result = await jobs.result(id, { signal: run.hasEffect ? run.lost : run.signal });
    const { text: output, open } = composeAnswer(result);
    const used = await account.close(pickCost(result.spent));
    if (result.end !== 'complete') {
      return journal.add('failed', key, {
        ...used,
        how: 'failed',
        reason: `did not finish (${result.end}). ${open.join(' ')}`,
      });
    }
    const files = result.contributions.flatMap(({ attachments }) => attachments);
    if (
      journal.list('answered').reduce((sum, answer) => sum + answer.files.length, files.length) >
      flowLimits.filesMax
    ) {
      return journal.add('failed', key, {
        ...used,
        how: 'failed',
        reason: `made too many files: a run can store at most ${flowLimits.filesMax}.`,
      });
    }
    const unread = result.unread?.map(({ sha256 }) => sha256);
    return journal.add('answered', key, { ...used, output, files, unread });
  } catch (error) {
    if (!isErrorNamed(error, 'no-result', 'step-failed')) throw error;
    if (isErrorNamed(error, 'step-failed')) await jobs.cancel(id).catch(run.agent.report);

    const { progress } = await jobs.show(id);
    const used = await account.close(pickCost((progress as DetachedProgress | undefined)?.spent));
    return journal.add('failed', key, { ...used, how: 'failed', reason: error.what.replace(`${id} `, '') });
  }
}

/** The job's own figures include bids and experts, which do not report to the account. */
function pickCost(spent: DetachedProgress['spent']): Spending {
  return { cost: spent?.cost ?? 0, tokens: spent?.tokens ?? 0 };
}

/** The agents that may join the team because no rule matches them. Returns `undefined` if there are no such rules. */
export async function listUnguarded(
  { agent, rules }: Pick<StepRun, 'agent' | 'rules'>,
  text: string,
): Promise<readonly Did[] | undefined> {
  const all = await rules();
  if (all.every(({ never, person }) => never.length + person.length === 0)) return undefined;
  const [found] = await agent.discover([oneLine(text, 500).toWellFormed()], {
    limit: 32,
    similarityMin: 0.1,
  });
  const hits = found?.hits ?? [];
  const near = [...new Set(hits.map((hit) => hit.agent))];
  const described = await describeAgents({ agent, rules }, near, hits);
  return described
    .filter(({ did, can }) => findRuling(all, [did, ...can]) === undefined)
    .map(({ did }) => did);
}
