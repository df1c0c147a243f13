/** Grades the LLM agents of a finished job from its space, and grades them again when the requester judges the job. */
import type { TeamRecord } from '../../../discovery/learning/index.ts';
import type { JobView } from '../../../protocol/job/job-view.ts';
import { listCurrent } from '../../../protocol/job/roles.ts';
import { type TeamView, teamAnswer } from '../../../protocol/job/team.ts';
import type { EdgeMessageOf } from '../../../protocol/messages.ts';
import { type EvidenceSource, groupAnswers, sortLabels } from '../../../protocol/selection/index.ts';
import { contentText, membersMax } from './team-record.ts';

type Members = TeamRecord['members'];

/** `finished` with members that have no score is no evidence. A later rating completes such a record. */
export interface Grading {
  readonly source: EvidenceSource;
  readonly members: Members;
}

export type Judgement = Pick<EdgeMessageOf<'judge'>, 'score' | 'scores' | 'source' | 'subject'>;

/** `contributors` are the job's members as its team record lists them. */
export function gradeJob(view: JobView, team: TeamView, contributors: Members): Grading {
  const { source, members } =
    team.plan?.action === 'vote' ? gradeVoters(view, team) : gradeAuthors(view, team, contributors);
  return {
    source,
    members: members.slice(0, membersMax).map((member) => {
      const { edition, sharedModel } = team.bids.find(({ agent }) => agent === member.agent) ?? {};
      return { ...member, ...(edition && { edition }), ...(sharedModel && { model: sharedModel }) };
    }),
  };
}

/** The node compares the signed answers itself, so that a lead cannot blame a member. The delivered answer is number 0. */
function gradeVoters(view: JobView, { plan, poll, verdict, options }: TeamView): Grading {
  const current = listCurrent(view);
  const replies = plan!.tasks.flatMap(
    ({ id, agent }) => current.find(({ author, meets }) => author === agent && meets.includes(id)) ?? [],
  );
  const groups = groupAnswers({ text: view.goal, options }, replies, ({ content }) => contentText(content));
  const delivered = poll?.options.find(({ label }) => label === verdict?.outcome)?.evidence[0]?.claim;
  const winner = groups.find((group) => group.replies.some(({ author }) => delivered?.startsWith(author)));
  const others = groups.filter((group) => group !== winner);
  const count = winner?.replies.length ?? 0;
  const isClear =
    count > Math.max(1, others[0]?.replies.length ?? 0) &&
    (2 * count > replies.length || groups.every(({ isExact }) => isExact));
  const members = replies.map((reply) => {
    const at = others.findIndex((group) => group.replies.includes(reply));
    const rivalAnswer = at < 0 ? -1 : at + 1;
    const answer = winner?.replies.includes(reply) ? 0 : rivalAnswer;
    const stated = groups.find((group) => group.replies.includes(reply));
    const label = options && stated && { label: sortLabels(options).indexOf(stated.label) };
    return {
      agent: reply.author,
      skills: [],
      answer,
      ...label,
      ...(isClear && { score: Number(answer === 0) }),
    };
  });
  return { source: isClear ? 'vote' : 'finished', members };
}

/** An answer passes or fails the citation check, and any part can fail its review. */
function gradeAuthors(view: JobView, { outcome, poll, verdict }: TeamView, contributors: Members): Grading {
  const scores = new Map<string, number>();
  for (const { author, meets, acceptedBy, changeWantedBy } of view.contributions) {
    const isAnswer = meets.includes(teamAnswer.id);
    if (changeWantedBy.length > acceptedBy.length || (isAnswer && outcome?.hasWrongFigure)) {
      scores.set(author, 0);
    } else if (isAnswer && outcome?.isVerified && !scores.has(author)) {
      scores.set(author, 1);
    }
  }
  const source = scores.size > 0 ? 'check' : 'vote';
  if (source === 'vote' && poll?.options.some(({ label }) => label === verdict?.outcome)) {
    for (const { label, evidence } of poll.options) {
      for (const { claim } of evidence) {
        if (claim) scores.set(claim.split('/')[0]!, Number(label === verdict!.outcome));
      }
    }
  }
  const members = contributors.map((contributor) => ({
    ...contributor,
    ...(scores.has(contributor.agent) && { score: scores.get(contributor.agent)! }),
  }));
  return { source: members.some(({ score }) => score !== undefined) ? source : 'finished', members };
}

/**
 * A judgement is about the delivered answer. If that was good, the voters that gave another answer were wrong. If it was
 * bad, nothing is known about them.
 */
export function regrade(members: Members, { score, scores, source = 'rating' }: Judgement): Grading {
  function scoreOf({ agent, answer = 0 }: Members[number]): number | undefined {
    if (scores !== undefined) return scores[agent];
    if (answer === 0) return score;
    return answer < 0 || score >= 0.5 ? 0 : undefined;
  }
  return {
    source,
    members: members.map(({ score: _, ...member }) => {
      const own = scoreOf(member);
      return own === undefined ? member : { ...member, score: own };
    }),
  };
}
