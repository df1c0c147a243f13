/** The lead collects independent answers, for as long as further ones could matter, and has the voters sign the result. */

import type { Did } from '../../../../protocol/brand.ts';
import { compareText } from '../../../../protocol/bytes.ts';
import type { Gap, Subtask, TeamPlan } from '../../../../protocol/job/messages.ts';
import { listGiven } from '../../../../protocol/job/team.ts';
import {
  type ReplyTally,
  tallyReplies,
  type VotePlan,
  weightUnit,
} from '../../../../protocol/selection/index.ts';
import { textOf } from '../job-prompt.ts';
import { describeAttachments, fitsWindow } from './attachments.ts';
import { readControlLines } from './control-lines.ts';
import { extractFiles } from './files.ts';
import { gap } from './finish-answer.ts';
import { findResult, type Member, nameOf, teamOf } from './member.ts';
import { runSubtasks } from './subtasks.ts';
import { headOf, holdVote } from './votes.ts';
import { type Draft, notRun } from './write-answer.ts';

export async function answerByVote(member: Member, { tasks }: TeamPlan, signal: AbortSignal): Promise<Draft> {
  const { voting = { weights: tasks.map(() => weightUnit) }, isTrial, options } = teamOf(member);
  const question = { text: member.job.space.view().goal, options };
  const failures = new Map<Subtask, string>();
  const replyOf = (task: Subtask) => {
    const result = findResult(member, task.id);
    if (result === undefined) return failures.has(task) ? null : undefined;
    return readControlLines(textOf(result.content)).text;
  };
  let tally = tallyReplies(voting, question, tasks.map(replyOf));
  while (tally.next.length > 0) {
    const next = tally.next.map((at) => tasks[at]!);
    for (const [task, reason] of await runSubtasks(member, 'vote', next, signal)) failures.set(task, reason);
    tally = tallyReplies(voting, question, tasks.map(replyOf));
  }
  const replies = tasks.flatMap((task) => replyOf(task) ?? []);
  if (replies.length === 0) throw new Error([...failures.values()][0] ?? 'nobody answered');
  const missed = [...failures].map(([task, reason]) =>
    gap(`The answer of ${nameOf(member, task.agent)}`, reason),
  );

  // With a fixed number of voters a missing one is a gap. Otherwise the next voter has taken its place.
  const hasFixedVoters = voting.caution === undefined;
  const gaps: Gap[] = hasFixedVoters ? missed : [];
  const limits = hasFixedVoters ? [] : missed.map(({ text, reason }) => `${text} is missing: ${reason}`);

  const { files } = member.job.space.view();
  const exceedsWindow = files.length > 0 && !(await fitsWindow(member, await describeAttachments(member)));
  if (exceedsWindow) {
    gaps.push(gap('Reading all of the files', 'they exceed the context window'));
  }
  if (replies.some((reply) => extractFiles(reply).hasCode)) limits.push(notRun);
  const draft = { text: replies[0]!, sources: listGiven(teamOf(member)), gaps, limits };
  if (isTrial === true) return draft;
  if (tally.answers.length === 0) {
    return { ...draft, gaps: [...gaps, gap('A decision', 'no voter chose one of the options')] };
  }
  if (tally.isIncomparable && replies.length > 1) {
    const best = tasks[tally.answers[0]!.voters[0]!]!;
    const note = `No vote was held, because code and long texts cannot be compared. This is the reply of ${nameOf(member, best.agent)}, which ranks highest.`;
    return { ...draft, text: replyOf(best)!, limits: [...limits, note] };
  }
  const decided = await decideAmong(member, tasks, { voting, tally }, signal);
  return { ...draft, text: decided.reply.trim(), gaps: [...decided.gaps, ...gaps] };
}

/** Each voter signs its own answer. Only if the answers cannot be compared does each read them all first. */
async function decideAmong(
  member: Member,
  tasks: readonly Subtask[],
  { voting, tally }: { readonly voting: VotePlan; readonly tally: ReplyTally },
  signal: AbortSignal,
): Promise<{ readonly reply: string; readonly gaps: readonly Gap[] }> {
  const { self } = member;
  const isWeighted = voting.caution !== undefined;
  const evidenceOf = ({ id, agent }: Subtask) => ({
    by: nameOf(member, agent),
    text: textOf(findResult(member, id)!.content),
    claim: `${agent}/${id}`,
  });
  const options = tally.answers.map(({ label, voters }) => {
    const evidence = voters.map((at) => evidenceOf(tasks[at]!));
    // The order of the bids changes from job to job, and must not influence the voters.
    return { label, evidence: isWeighted ? evidence : evidence.sort((a, b) => compareText(a.by, b.by)) };
  });
  if (!isWeighted) {
    options.sort(
      (a, b) => b.evidence.length - a.evidence.length || compareText(a.evidence[0]!.by, b.evidence[0]!.by),
    );
  }
  const stated = tally.answers.flatMap(({ label, voters }) =>
    voters.map((at) => ({ did: tasks[at]!.agent as Did, label, weight: tally.weights[at]! })),
  );
  // The lead must be a voter of its own ballot. Without an answer it abstains, and its weight is negligible.
  const hasAnswered = stated.some(({ did }) => did === self);
  const own = Object.fromEntries(stated.map(({ did, label }) => [did, label]));
  const head = headOf(member);
  const hasWeights = head.rule !== 'byzantine' && (isWeighted || !hasAnswered);
  const weights = Object.fromEntries(
    stated.map(({ did, weight }) => [did, Math.max(hasAnswered ? 1 : 2, weight)]),
  );
  const wanted = {
    ...head,
    isConflict: false,
    options,
    voters: [...new Set([self, ...stated.map(({ did }) => did)])],
    decided: { [self]: '', ...(tally.needsReading ? {} : own) } as Record<string, string>,
    ...(hasWeights && { weights }),
  };
  if (tally.needsReading && hasAnswered) delete wanted.decided[self];
  const confidenceOf = (outcome: string) =>
    outcome === tally.answers[0]!.label || tally.isTied ? tally.confidence : undefined;
  const { outcome, ballots } =
    teamOf(member).verdict ?? (await holdVote(member, wanted, signal, confidenceOf));
  const poll = teamOf(member).poll!;
  const winner = poll.options.find(({ label }) => label === outcome);
  const supportOf = (label: string) =>
    ballots.reduce(
      (sum, { voter, choice }) => (choice === label ? sum + (poll.weights?.[voter] ?? 1) : sum),
      0,
    );
  // A tie-break picks a winner, but it is no agreement.
  const isTied = poll.options.some(
    (option) => option !== winner && supportOf(option.label) >= supportOf(outcome),
  );
  const reason =
    winner === undefined
      ? 'the vote was undecided; this is the most frequent answer'
      : 'the vote was tied; this is one of the tied answers';
  return {
    reply: (winner ?? poll.options[0]!).evidence[0]!.text,
    gaps: isTied ? [gap('A decision', reason)] : [],
  };
}
