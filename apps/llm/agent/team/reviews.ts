/** An LLM member reviews the contributions of others, and rewrites its own after an objection. */
import type { Contribution, JobConcern } from '../../../../protocol/job/job-view.ts';
import { countRounds, listObjections, roundsMax } from '../../../../protocol/job/objections.ts';
import { listCurrent } from '../../../../protocol/job/roles.ts';
import { teamAnswer } from '../../../../protocol/job/team.ts';
import { readableText } from '../../../jobs/answer/index.ts';
import { reviewForm } from '../answers.ts';
import { textOf } from '../job-prompt.ts';
import { describeAttachments } from './attachments.ts';
import { finishAnswer, reopenDraft } from './finish-answer.ts';
import { type Member, nameOf, teamOf, think } from './member.ts';
import { describeBackground, describeConstraints, describeEvidence, userWords } from './prompts.ts';
import { findOrder, writeResult } from './subtasks.ts';
import { writeAnswer } from './write-answer.ts';

/** Handles one objection or review at a time, each once, until the job ends. */
export function serveReviews(member: Member): void {
  const { job, self } = member;
  const handled = new Set<string>();
  let isBusy = false;

  function next(): void {
    if (isBusy || job.signal.aborted) return;
    const view = job.space.view();
    const objection = listObjections(view, self).find(({ id }) => !handled.has(id));
    const draft = listCurrent(view).find(
      (contribution) => !handled.has(contribution.id) && isReviewer(member, contribution),
    );
    const { id } = objection ?? draft ?? {};
    if (id === undefined) return job.checkUnreviewed();
    handled.add(id);
    isBusy = true;
    void (objection === undefined ? review(member, draft!) : rewrite(member, objection))
      .catch(job.onProblem)
      .finally(() => {
        isBusy = false;
        next();
      });
  }

  job.onChange(next);
}

/** The planned reviewer reads the first draft. When the requester demands reviews, one member reads every part. */
function isReviewer({ job, self }: Member, { id, author, type, meets, fault }: Contribution): boolean {
  const view = job.space.view();
  if (view.team === undefined || fault !== undefined || job.reviewed.has(id)) return false;
  const { plan, bids } = view.team;
  const planned = meets.includes(teamAnswer.id) ? plan?.reviewer : undefined;
  const isRequired =
    view.isReviewRequired && view.requirements.some((requirement) => meets.includes(requirement.id));
  const reviewer = [planned, ...bids.map(({ agent }) => agent)].find(
    (did) => did !== undefined && did !== author,
  );
  const isWanted = isRequired || (planned !== undefined && type !== 'revise');
  return reviewer === self && isWanted && countRounds(view, id, self) <= roundsMax;
}

async function review(member: Member, contribution: Contribution): Promise<void> {
  const { job, loop } = member;
  const isAnswer = contribution.meets.includes(teamAnswer.id);
  const release = job.hold([contribution.id]);
  try {
    const blocks = [
      ...(await describeBackground(member)),
      { label: 'the request', text: userWords(member) },
      ...(await describeAttachments(member)),
      ...describeConstraints(member),
      ...describeEvidence(isAnswer ? (teamOf(member).outcome?.sources ?? []) : []),
      { label: isAnswer ? 'the draft' : 'one part of the answer', text: readableText(contribution.content) },
      'Review the last text. Ask for a "change" only if something is wrong, inconsistent or missing, and say what. Otherwise "accept" it.',
    ];
    const thought = { step: `review ${contribution.id}`, blocks };
    await job.postVerdict(
      contribution,
      await think(member, job.signal, (context) => loop.fill(reviewForm, thought, context)),
    );
  } finally {
    release();
  }
}

async function rewrite(member: Member, objection: JobConcern): Promise<void> {
  const { job, self } = member;
  const mine = listCurrent(job.space.view()).find(
    ({ id, author }) => author === self && objection.about.includes(id),
  );
  if (mine === undefined) return;
  const about = [objection.id, ...mine.meets];
  if (countRounds(job.space.view(), mine.id, objection.author) > roundsMax) {
    return job.giveUp(about, `revised it ${roundsMax} times for the same critic`);
  }
  // The contribution's id keeps the job open, also if the lead finishes its answer meanwhile.
  const release = job.hold([...about, mine.id]);
  try {
    const after = [
      { label: 'your text', text: textOf(mine.content) },
      { label: 'concern of a reviewer', text: textOf(objection.content) },
      'Write your whole text again, so that it answers this concern. Keep what is right.',
    ];
    const revision = { type: 'revise', supersedes: mine.id, concern: objection.id } as const;
    if (mine.meets.includes(teamAnswer.id)) {
      const { files, ...task } = reopenDraft(member);
      // The new text can then cite the critic, instead of the source that it corrects.
      const review = {
        by: nameOf(member, objection.author),
        place: 'review',
        text: textOf(objection.content),
      };
      const sources = task.sources.some(({ claim }) => claim) ? [...task.sources, review] : task.sources;
      const draft = await writeAnswer(member, { ...task, sources, after }, job.signal);
      return await finishAnswer(member, { ...draft, files, revision }, job.signal);
    }
    const order = findOrder(member, mine.meets[0] ?? mine.id);
    const content = await writeResult(member, order, { step: `rewrite ${objection.id}`, after });
    await job.post([{ ...revision, content, meets: mine.meets, cacheable: true }]);
  } catch (error) {
    if (!job.signal.aborted) await job.giveUp(about, error);
  } finally {
    release();
  }
}
